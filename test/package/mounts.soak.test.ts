/** Runs the manual's programs that mount the dashboard (docs/dashboard.md) in a real project, which installs the tarball. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { filesIn } from '../support/manual.ts';
import { ask, login, openLive, ticketFrom } from '../support/mountedApp.ts';
import { Project, type Server } from './frameworks/project.ts';
import { packInto } from './project.ts';

const project = new Project(mkdtempSync(join(tmpdir(), 'mounts-')));
const programs = filesIn('docs/dashboard.md', 'In your application');

const packages = [
  ...['express@5', 'compression@1', 'helmet@9', 'fastify@5', 'hono@5', '@hono/node-server@2'],
  ...['@nestjs/common@12', '@nestjs/core@12', '@nestjs/platform-express@12', 'reflect-metadata', 'rxjs'],
  ...['typescript@7', '@types/node@26', '@types/express@5', '@types/compression@1'],
];

const logins = {
  express: `import type { RequestHandler } from 'express';
    export const requireAdmin: RequestHandler = (request, response, next) =>
      request.headers.cookie === '${login}' ? next() : response.sendStatus(401);`,
  fastify: `import type { onRequestAsyncHookHandler } from 'fastify';
    export const requireAdmin: onRequestAsyncHookHandler = async (request, reply) => {
      if (request.headers.cookie !== '${login}') await reply.code(401).send();
    };`,
  hono: `import type { MiddlewareHandler } from 'hono';
    export const requireAdmin: MiddlewareHandler = async (c, next) =>
      c.req.header('cookie') === '${login}' ? next() : c.text('', 401);`,
};

const nestFiles = {
  'src/admin.guard.ts': `import { type ExecutionContext, UnauthorizedException } from '@nestjs/common';
    export class AdminGuard {
      canActivate(context: ExecutionContext) {
        if (context.switchToHttp().getRequest().headers.cookie !== '${login}') throw new UnauthorizedException();
        return true;
      }
    }`,
  'src/log.module.ts': filesIn('docs/guides/recipes.md', 'NestJS')['src/log.module.ts'] as string,
  'src/main.ts': `import { Module } from '@nestjs/common';
    import { NestFactory } from '@nestjs/core';
    import { JobsController } from './jobs.controller.js';
    import { LogModule } from './log.module.js';
    @Module({ imports: [LogModule], controllers: [JobsController] })
    class AppModule {}
    const app = await NestFactory.create(AppModule);
    if (process.env.PREFIX) app.setGlobalPrefix(process.env.PREFIX);
    await app.enableShutdownHooks().listen(process.env.PORT!, '127.0.0.1');`,
};

async function compile(files: readonly string[], options: object): Promise<void> {
  const compilerOptions = { strict: true, module: 'nodenext', types: ['node'], skipLibCheck: true, ...options };
  project.write({ 'tsconfig.json': JSON.stringify({ files, compilerOptions }) });
  await project.run('npx', 'tsc');
}

/** Only the port differs from the manual. */
async function prepare(framework: keyof typeof logins): Promise<void> {
  const file = `${framework}.ts`;
  const log = `import { openLog } from 'distributed-log';\nexport const log = await openLog({ dir: 'data' });`;
  project.write({ [file]: programs[file] as string, 'app.ts': `${log}\n${logins[framework]}` });
  project.edit(file, '3000', 'Number(process.env.PORT)');
  await compile([file], { noEmit: true, allowImportingTsExtensions: true });
}

async function useDashboard(server: Server): Promise<void> {
  for (const path of ['', '/', '/dashboard', '/session', '/v1/queues'])
    assert.is((await ask(server, path, { headers: { cookie: '' } })).status, 401, path);
  for (const path of ['', '/']) assert.is((await ask(server, path)).status, 302);
  const page = await ask(server, '/dashboard');
  assert.match(`${page.headers['content-security-policy']}`, /^default-src 'self'; connect-src 'self';/);
  const script = `${server.origin}/admin/jobs/${/src="\.\/([^"]+)"/.exec(page.text)?.[1]}`;
  const loaded = await fetch(script, { headers: { cookie: login } });
  assert.match(await loaded.text(), 'import');
  assert.match(`${loaded.headers.get('cache-control')}`, 'private');

  const value = crypto.randomUUID();
  const body = JSON.stringify({ appends: [{ stream: 'notes', values: [value] }] });
  assert.is((await ask(server, '/v1/append', { body })).status, 200);
  assert.is((await ask(server, '/', { body: value, headers: { 'content-type': 'text/plain' } })).status, 200);
  assert.match((await ask(server, '/v1/stream/notes')).text, value);
  assert.match(await openLive(server).then(String, ({ message }) => message), '403');
  await openLive(server, await ticketFrom(server));
  assert.not.match(server.text(), /error/i);
}

const Mounts = suite('mounts');

Mounts('the frameworks install', async () => {
  project.write({ 'package.json': '{ "private": true, "type": "module" }' });
  await project.run('npm', 'install', packInto(project.folder), ...packages);
});

for (const framework of ['fastify', 'hono', 'express'] as const) {
  Mounts(`${framework}: the program compiles, and serves the dashboard behind its login`, async () => {
    await prepare(framework);
    await project.serving({ args: [`${framework}.ts`] }, useDashboard);
  });
}

Mounts('express: it also works after helmet, compression and the body parsers', async () => {
  const imports = "import compression from 'compression';\nimport helmet from 'helmet';\n";
  const middleware = 'helmet(), compression({ threshold: 0 }), express.json(), express.text()';
  project.edit('express.ts', 'const app = express();', `${imports}const app = express().use(${middleware});`);
  await project.serving({ args: ['express.ts'] }, useDashboard);
});

Mounts(
  'NestJS: the controller serves the dashboard, also below a global prefix, and lets the application stop',
  async () => {
    const controller = 'src/jobs.controller.ts';
    const options = { rootDir: 'src', outDir: 'dist', experimentalDecorators: true, emitDecoratorMetadata: true };
    project.write({ ...nestFiles, [controller]: programs[controller] as string });
    await compile(['src/main.ts'], options);
    rmSync(join(project.folder, 'data'), { recursive: true, force: true });
    await project.serving({ args: ['dist/main.js'] }, async (server) => {
      await useDashboard(server);
      server.child.kill('SIGTERM');
      await once(server.child, 'close');
    });

    project.edit(controller, "@Controller('admin/jobs')", "@Controller('jobs')");
    await compile(['src/main.ts'], options);
    await project.serving({ args: ['dist/main.js'], env: { PREFIX: 'admin' } }, useDashboard);
  },
);

Mounts.after(() => rmSync(project.folder, { recursive: true, force: true }));

Mounts.run();
