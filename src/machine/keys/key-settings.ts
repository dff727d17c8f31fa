// How this process keeps keys in memory. No reply and no snapshot depends on these settings.

export const keySettings = {
  /** The 64 bits of the secret of key-index.ts. A node draws them before it makes a machine. */
  secret0: 0,
  secret1: 0,
  /** A database packs the keys that commands have used when they are more than this. Tests use a small number. */
  recentMax: 1024,
}

/** Sets the secret of the indexes that are made from now on. @param random 8 bytes that no client can guess */
export function setKeySecret(random: Uint8Array): void {
  const view = new DataView(random.buffer, random.byteOffset, random.length)
  keySettings.secret0 = view.getInt32(0)
  keySettings.secret1 = view.getInt32(4)
}
