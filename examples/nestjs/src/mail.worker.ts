import { setTimeout as sleep } from 'node:timers/promises'
import { Injectable, type OnApplicationBootstrap, type OnApplicationShutdown } from '@nestjs/common'
import { Client, type Job, type Worker } from 'slotcast-client'

export type Mail = { to: string }

export async function sendMail(job: Job<Mail>) {
  console.log(`sending to ${job.data.to}`)
  await sleep(1000, null, { signal: job.signal }) // Call your mail service here.
  console.log(`sent to ${job.data.to}`)
}

@Injectable()
export class MailWorker implements OnApplicationBootstrap, OnApplicationShutdown {
  private worker?: Worker

  constructor(private readonly client: Client) {}

  onApplicationBootstrap() {
    this.worker = this.client.work(['mail'], sendMail, { concurrency: 10 })
  }

  // Nest calls this hook after the last request, so a request can still wait for its job.
  onApplicationShutdown() {
    return this.worker?.close({ timeoutMs: 20_000 })
  }
}
