/** What the recipes leave to the reader's project, and the routes through which the tests look inside it. */

export const nestFiles: Readonly<Record<string, string>> = {
  'src/mailer.ts': `
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { Injectable, Module } from '@nestjs/common';

@Injectable()
export class Mailer {
  async send(to: string) {
    const stopping = to === process.env.SLOW_ADDRESS && once(process, 'SIGTERM');
    console.log('mailer: sending to', to);
    if (stopping) await stopping.then(() => setTimeout(1000));
    console.log('mailer: sent to', to);
  }

  onModuleDestroy() {
    console.log('mailer: closed');
  }
}

@Module({ providers: [Mailer], exports: [Mailer] })
export class MailerModule {}`,

  'src/app.module.ts': `
import { Body, Controller, Inject, Module, Post } from '@nestjs/common';
import type { Log } from 'distributed-log/client';
import { LOG, LogModule } from './log.module';
import { MailerModule } from './mailer';
import { WelcomeService } from './welcome.service';

@Controller('api')
class WelcomeController {
  constructor(private readonly service: WelcomeService, @Inject(LOG) private readonly log: Log) {}

  @Post('welcome')
  async welcome(@Body('to') to: string) {
    return { id: (await this.service.welcome(to)).id };
  }

  @Post('outcome')
  async outcome(@Body('id') id: string) {
    const job = this.log.queue('welcomes').job(id);
    await job.result();
    return job.status();
  }
}

@Module({ imports: [LogModule, MailerModule], controllers: [WelcomeController], providers: [WelcomeService] })
export class AppModule {}`,
};

export const nextFiles: Readonly<Record<string, string>> = {
  'next.config.ts': 'export default {};',
  // Next.js adds its other settings.
  'tsconfig.json': JSON.stringify({
    compilerOptions: { strict: true, module: 'esnext', moduleResolution: 'bundler', paths: { '@/*': ['./*'] } },
  }),

  'lib/mail.ts': `
import { connect } from 'distributed-log/client';

Object.assign(globalThis, { connectOfWorker: connect });

export async function sendMail(to: string) {
  console.log('mailer: sending to', to);
  if (to === process.env.SLOW_ADDRESS) await new Promise(() => {});
}`,

  'app/layout.tsx': `
export default function Layout({ children }: { children: React.ReactNode }) {
  return <html><body>{children}</body></html>;
}`,

  'app/page.tsx': `
import { connection } from 'next/server';
import { getWelcomes } from '@/lib/log';

export default async function Page() {
  await connection();
  const { done } = await (await getWelcomes()).counts();
  return <p>{done} mails were sent.</p>;
}`,

  'app/api/outcome/route.ts': `
import { getWelcomes } from '@/lib/log';

export async function POST(request: Request) {
  const job = (await getWelcomes()).job((await request.json()).id);
  await job.result();
  return Response.json(await job.status());
}`,

  // The client comes from the bundle of instrumentation.ts, and the imports from that of this route.
  'app/api/shared/route.ts': `
import { connect, LogError } from 'distributed-log/client';
import { workflows } from 'distributed-log/xstate';
import { createMachine } from 'xstate';
import { getLog, getWelcomes } from '@/lib/log';

const machine = createMachine({ initial: 'open', states: { open: { after: { 1: 'closed' } }, closed: { type: 'final' } }, output: 7 });

export async function POST() {
  const error = await (await getWelcomes()).job('missing').result().catch((error) => error);
  const offers = workflows(await getLog(), 'offers', machine, { version: 'v1' });
  const worker = offers.work();
  const id = crypto.randomUUID();
  await offers.start(id);
  const output = await offers.result(id);
  await worker.stop();
  const isOtherCopy = Reflect.get(globalThis, 'connectOfWorker') !== connect;
  return Response.json({ isOtherCopy, code: error instanceof LogError && error.code, output });
}`,

  'app/api/clients/route.ts': `
import * as logModule from '@/lib/log';

const seen: Set<unknown> = ((globalThis as any).seenClients ??= new Set());

export async function POST() {
  seen.add(await logModule.getLog());
  return Response.json({ clients: seen.size, exports: Object.keys(logModule) });
}`,
};

export const nitroFiles: Readonly<Record<string, string>> = {
  // Nuxt has this layout.
  'nitro.config.ts': "export default { srcDir: 'server', compatibilityDate: '2026-01-01' };",

  'server/utils/mail.ts': "export const sendMail = async (to: string) => console.log('mailer: sending to', to);",

  'server/api/outcome.post.ts': `
export default defineEventHandler(async (event) => {
  const job = (await getWelcomes()).job((await readBody(event)).id);
  await job.result();
  return job.status();
});`,

  'server/api/deployed.post.ts': `
import { run } from '../../deployed.mjs';

export default defineEventHandler(async (event) => ({ result: await run((await readBody(event)).ports) }));`,
};
