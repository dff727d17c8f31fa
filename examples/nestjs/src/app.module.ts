import { Module, type OnApplicationShutdown } from '@nestjs/common'
import { Client, connect } from 'slotcast-client'
import { MailController } from './mail.controller.js'
import { MailWorker } from './mail.worker.js'

@Module({
  controllers: [MailController],
  providers: [
    { provide: Client, useFactory: () => connect(process.env.SLOTCAST_URL, { lazy: true }) },
    MailWorker,
  ],
})
export class AppModule implements OnApplicationShutdown {
  constructor(private readonly client: Client) {}

  // Nest calls a module's hook after those of its providers, so the worker has closed by now.
  onApplicationShutdown() {
    return this.client.close()
  }
}
