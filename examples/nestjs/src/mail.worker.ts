import { setTimeout as sleep } from 'node:timers/promises'
import { Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common'
import { Client, type Job, type Worker } from 'slotcast-client'

export type Mail = { to: string }

export async function sendMail(job: Job<Mail>) {
  console.log(`sending to ${job.data.to}`)
  await sleep(1000, null, { signal: job.signal }) // Call your mail service here.
  console.log(`sent to ${job.data.to}`)
}

@Injectable()
export class MailWorker implements OnApplicationBootstrap, OnModuleDestroy {
  private worker?: Worker

  constructor(private readonly client: Client) {}

  onApplicationBootstrap() {
    this.worker = this.client.work(['mail'], sendMail, { concurrency: 10 })
  }

  // This is the first hook of a shutdown. It waits for the running jobs.
  onModuleDestroy() {
    return this.worker?.close({ timeoutMs: 20_000 })
  }
}
