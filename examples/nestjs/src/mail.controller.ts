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
    if (typeof to !== 'string') throw new BadRequestException('to must be a string')
    return this.queue.add({ to })
  }
}
