import { BadRequestException, Body, Controller, Post } from '@nestjs/common'
import { Client, type Queue } from 'slotcast-client'
import type { Mail } from './mail.worker.js'

@Controller('mail')
export class MailController {
  private readonly queue: Queue<Mail>

  constructor(client: Client) {
    this.queue = client.queue('mail')
  }

  @Post()
  add(@Body('to') to: unknown) {
    return this.queue.add(mailTo(to))
  }

  // This route answers only when the mail has been sent.
  @Post('now')
  run(@Body('to') to: unknown) {
    return this.queue.run(mailTo(to))
  }
}

function mailTo(to: unknown): Mail {
  if (typeof to !== 'string') throw new BadRequestException('to must be a string')
  return { to }
}
