// `slotcast completion`: prints a script with which a shell completes commands, flags and their values.

import { Argument, type Command } from 'commander'

const SHELLS = ['bash', 'zsh', 'fish'] as const
const USAGE = `
Add one of these lines to the shell's start-up file:
  source <(slotcast completion bash)       ~/.bashrc
  source <(slotcast completion zsh)        ~/.zshrc, after compinit
  slotcast completion fish | source        ~/.config/fish/config.fish`

/** The script covers the whole program, whichever command `parent` is. */
export function addCompletionCommand(parent: Command): void {
  parent
    .command('completion')
    .description('print the completion script for bash, zsh or fish')
    .addArgument(new Argument('<shell>').choices(SHELLS))
    .addHelpText('after', USAGE)
    .action(async (shell: (typeof SHELLS)[number]) => {
      const { SCRIPTS } = await import('./scripts.ts')
      process.stdout.write(SCRIPTS[shell](parent.parent ?? parent))
    })
}
