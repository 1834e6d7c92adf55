/**
 * A fake of the Google APIs that `npm run cloud` uses. It listens on loopback, and environment variables point the real gcloud at
 * it.
 *
 * Resources are stored by path, as they were sent. Most fields that Google would compute are omitted. Like Google, the fake
 * checks dependencies when a resource is created or deleted, so a plan with steps in the wrong order fails here too.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

type CloudResource = Record<string, unknown>;
interface Answer {
  readonly status: number;
  readonly body: unknown;
}

const ok = (body: unknown): Answer => ({ status: 200, body });
const fault = (status: number, reason: string, message: string): Answer => ({
  status,
  body: {
    error: {
      code: status,
      message,
      status: { 404: 'NOT_FOUND', 409: 'ALREADY_EXISTS', 400: 'FAILED_PRECONDITION', 412: 'FAILED_PRECONDITION' }[
        status
      ],
      errors: [{ message, reason, domain: 'global' }],
    },
  },
});

/** Fields that hold the URL of another resource that this one depends on. */
const links = [
  'network',
  'subnetwork',
  'source',
  'IPAddress',
  'target',
  'urlMap',
  'defaultService',
  'securityPolicy',
  'group',
  'instance',
];
const listed = ['healthChecks', 'sslCertificates'];

const asks = new Set(['listInstances', 'getHealth']);
const actions = new Set([
  ...asks,
  'addInstances',
  'setMetadata',
  'addRule',
  'patchRule',
  'removeRule',
  'setUrlMap',
  'setNamedPorts',
  'setSecurityPolicy',
  'resize',
]);

export class FakeGoogle {
  /** Resources by path, such as `projects/p/global/networks/n`. */
  readonly things = new Map<string, CloudResource>();
  /** The requests that changed something, such as `POST projects/p/global/networks n`. */
  readonly changes: string[] = [];
  readonly #server: Server;
  readonly #folder = mkdtempSync(join(tmpdir(), 'gcloud-'));
  #port = 0;
  #operations = 0;

  constructor() {
    this.#server = createServer((req, res) => {
      void this.#take(req).then(({ status, body }) => {
        res.writeHead(status, { 'content-type': 'application/json' });
        res.end(JSON.stringify(body));
      });
    });
  }

  async start(): Promise<void> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    this.#port = (this.#server.address() as AddressInfo).port;
  }
  stop(): void {
    this.#server.closeAllConnections();
    this.#server.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** An environment for gcloud that hides the user's account and project, and sends all API calls to this fake. */
  get env(): Record<string, string> {
    const at = (path: string): string => `http://127.0.0.1:${this.#port}/${path}`;
    return {
      CLOUDSDK_CONFIG: this.#folder,
      CLOUDSDK_AUTH_DISABLE_CREDENTIALS: 'true',
      CLOUDSDK_CORE_DISABLE_PROMPTS: '1',
      CLOUDSDK_CORE_CHECK_GCE_METADATA: 'false',
      CLOUDSDK_COMPONENT_MANAGER_DISABLE_UPDATE_CHECK: '1',
      CLOUDSDK_CORE_DISABLE_USAGE_REPORTING: 'true',
      CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE: at('compute/v1/'),
      CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER: at(''),
      CLOUDSDK_API_ENDPOINT_OVERRIDES_IAM: at(''),
      CLOUDSDK_API_ENDPOINT_OVERRIDES_CLOUDRESOURCEMANAGER: at(''),
      CLOUDSDK_API_ENDPOINT_OVERRIDES_ARTIFACTREGISTRY: at(''),
      CLOUDSDK_API_ENDPOINT_OVERRIDES_SERVICEUSAGE: at(''),
      CLOUDSDK_API_ENDPOINT_OVERRIDES_STORAGE: at('storage/v1/'),
    };
  }

  names(collection: string): readonly string[] {
    return [...this.things.keys()]
      .filter((path) => path.includes(`/${collection}/`))
      .map((path) => path.split('/').at(-1) ?? '');
  }

  // ----------------------------------------------------------------------------------------------------- requests

  async #take(req: IncomingMessage): Promise<Answer> {
    const pieces: Buffer[] = [];
    for await (const piece of req) pieces.push(piece as Buffer);
    const text = Buffer.concat(pieces).toString();
    const url = new URL(req.url ?? '/', 'http://google');
    const path = decodeURIComponent(url.pathname).replace(/^\/(?:compute\/)?(?:v\d\w*\/)?/, '');
    // A service account can be addressed by its name alone, with `-` as the project.
    const whole = path.startsWith('projects/-/') && [...this.things.keys()].find((one) => one.endsWith(path.slice(10)));
    const body = (text === '' ? {} : JSON.parse(text)) as CloudResource;
    try {
      return this.#answer(req.method ?? 'GET', whole || path, url.searchParams, body);
    } catch (error) {
      return error instanceof Missing
        ? fault(404, 'notFound', error.message)
        : fault(500, 'backendError', String(error));
    }
  }

  #answer(method: string, path: string, query: URLSearchParams, body: CloudResource): Answer {
    if (path.startsWith('storage/v1/b')) return this.#storage(method, path.split('/').slice(3), body);
    if (path.includes('/operations/')) return ok(this.#operation(path));
    const verb = /:(\w+)$/.exec(path)?.[1];
    if (verb !== undefined) return this.#custom(path.slice(0, -verb.length - 1), verb, body);
    if (method === 'GET') return this.#get(path, query);
    const log = (name = ''): void => void this.changes.push(`${method} ${path} ${name}`.trim());
    if (method === 'DELETE') {
      this.#need(path);
      const user = this.#userOf(path);
      if (user !== undefined)
        return fault(400, 'resourceInUseByAnotherResource', `${path} is already being used by ${user}`);
      log();
      this.things.delete(path);
      return this.#done(path, 'delete');
    }
    if (method === 'PATCH' || method === 'PUT') {
      // "This cannot be used to update the rules in the policy."
      if (path.includes('/securityPolicies/') && body.rules !== undefined)
        return fault(412, 'conditionNotMet', 'Invalid fingerprint.');
      log();
      Object.assign(this.#need(path), body);
      return this.#done(path);
    }
    const parts = path.split('/');
    // An action on a resource is a POST to the resource's path plus the action's name: …/networks/n/action.
    const owner = parts.slice(0, -1).join('/');
    if (this.things.has(owner)) {
      if (!asks.has(parts.at(-1) ?? '')) log();
      return this.#act(owner, parts.at(-1) ?? '', body, Number(query.get('priority')));
    }
    if (actions.has(parts.at(-1) ?? '')) throw new Missing(`The resource '${owner}' was not found`);
    const name = String(
      parts.at(-1) === 'repositories'
        ? query.get('repositoryId')
        : (body.name ?? query.get('secretId') ?? query.get('repositoryId') ?? body.accountId ?? ''),
    );
    log(name);
    return this.#insert(path, name, body);
  }

  #get(path: string, query: URLSearchParams): Answer {
    const thing = this.things.get(path);
    if (thing) return ok(thing);
    if (/^projects\/[^/]+$/.test(path)) return ok({ projectId: path.split('/')[1], kind: 'compute#project' });
    if (path.endsWith('/services'))
      return ok({ services: this.#enabled.map((name) => ({ config: { name }, state: 'ENABLED' })) });
    const parts = path.split('/');
    if (/^projects\/[^/]+\/(?:zones|regions)\/[^/]+$/.test(path))
      return ok({ name: path.split('/').at(-1), status: 'UP', selfLink: this.#link(path) });
    // gcloud looks up images by family. This is the newest image of any family.
    if (path.includes('/images/family/')) return ok({ name: 'cos-129', selfLink: this.#link(path) });
    if (parts.includes('aggregated')) {
      const kind = parts.at(-1) ?? '';
      const wanted = [...this.things].filter(([one]) => one.split('/').at(-2) === kind).map(([, one]) => one);
      return ok({ items: { 'zones/all': { [kind]: wanted } } });
    }
    const members = [...this.things].filter(([one]) => one.startsWith(`${path}/`)).map(([, one]) => one);
    const isCollection =
      /^[a-z]+[A-Z]?[A-Za-z]*s$/.test(parts.at(-1) ?? '') && parts.length % 2 === (path.includes('global/') ? 0 : 1);
    if (isCollection || query.has('filter')) return ok({ items: members });
    throw new Missing(`The resource '${path}' was not found`);
  }

  #insert(collection: string, name: string, body: CloudResource): Answer {
    const path = `${collection}/${name}`;
    if (this.things.has(path)) return fault(409, 'alreadyExists', `The resource '${path}' already exists`);
    for (const needed of this.#neededBy(body)) this.#need(needed);
    const kind = collection.split('/').at(-1) ?? '';
    const thing: CloudResource = { ...body, name, selfLink: this.#link(path), ...madeUp(kind, body) };
    const [, , scope, place] = path.split('/');
    if (scope === 'zones' || scope === 'regions')
      thing[scope.slice(0, -1)] = this.#link(path.split('/').slice(0, 4).join('/'));
    if (collection.endsWith('secrets') || collection.endsWith('serviceAccounts') || kind === 'repositories') {
      thing.name = kind === 'serviceAccounts' ? `${collection}/${name}@${place ?? ''}` : path;
      if (kind === 'serviceAccounts') return this.#account(collection, name);
    }
    this.things.set(path, thing);
    if (kind === 'secrets') return ok(thing);
    return this.#done(path);
  }

  #account(collection: string, name: string): Answer {
    const email = `${name}@${collection.split('/')[1]}.iam.gserviceaccount.com`;
    const thing = { name: `${collection}/${email}`, email };
    this.things.set(thing.name, thing);
    return ok(thing);
  }

  /** Handles calls such as `…/instances/i/setMetadata`. */
  #act(owner: string, action: string, body: CloudResource, priority: number): Answer {
    const thing = this.#need(owner);
    for (const needed of this.#neededBy(body)) this.#need(needed);
    const list = (name: string): CloudResource[] => {
      thing[name] ??= [];
      return thing[name] as CloudResource[];
    };
    if (action === 'addInstances') list('members').push(...(body.instances as CloudResource[]));
    else if (action === 'listInstances')
      return ok({ items: list('members').map(({ instance }) => ({ instance, status: 'RUNNING' })) });
    else if (action === 'setMetadata') thing.metadata = body;
    else if (action === 'addRule') list('rules').push(body);
    else if (action === 'patchRule' || action === 'removeRule') {
      const index = list('rules').findIndex((rule) => Number(rule.priority) === priority);
      if (index < 0) return fault(400, 'invalid', `no rule has the priority ${priority}`);
      list('rules').splice(index, 1, ...(action === 'patchRule' ? [{ ...list('rules')[index], ...body }] : []));
    } else if (
      action === 'setUrlMap' ||
      action === 'setTarget' ||
      action === 'setSecurityPolicy' ||
      action === 'setNamedPorts' ||
      action === 'resize'
    )
      Object.assign(thing, body);
    else if (action === 'getHealth') return ok({ healthStatus: [] });
    else throw new Error(`nothing is known of ${action} of ${owner}`);
    return this.#done(owner);
  }

  /** Handles Cloud Storage's `b/BUCKET/PART`. A bucket is stored as `buckets/NAME`, and is always empty. */
  #storage(method: string, [name, part]: readonly string[], body: CloudResource): Answer {
    const path = `buckets/${name ?? body.name}`;
    if (method !== 'GET') this.changes.push(`${method} ${path} ${part ?? ''}`.trim());
    if (name === undefined && method === 'GET')
      return ok({ items: [...this.things].filter(([one]) => one.startsWith('buckets/')).map(([, one]) => one) });
    if (name === undefined) this.things.set(path, body);
    const bucket = this.#need(path);
    if (part === 'iam') {
      if (method === 'PUT') this.#policies.set(path, body);
      return ok(this.#policies.get(path) ?? { etag: 'CAE=' });
    }
    if (method === 'PATCH') Object.assign(bucket, body);
    if (method === 'DELETE') this.things.delete(path);
    return ok(part === undefined ? bucket : {});
  }

  /** Handles calls such as `…/secrets/s:setIamPolicy`. */
  #custom(owner: string, verb: string, body: CloudResource): Answer {
    if (verb === 'getIamPolicy') return ok(this.#policyOf(owner));
    if (verb === 'access')
      return ok({ name: owner, payload: this.#need(owner.replace(/\/versions\/\w+$/, '')).payload });
    this.changes.push(`POST ${owner}:${verb}`);
    if (verb === 'setIamPolicy') {
      this.#policies.set(owner, body.policy as CloudResource);
      return ok(body.policy);
    }
    if (verb === 'addVersion') {
      Object.assign(this.#need(owner), { payload: body.payload });
      return ok({ name: `${owner}/versions/1`, state: 'ENABLED' });
    }
    if (verb === 'batchEnable') {
      this.#enabled.push(...(body.serviceIds as string[]));
      return ok({ name: 'operations/acf.1', done: true, response: {} });
    }
    throw new Error(`nothing is known of ${verb} of ${owner}`);
  }
  readonly #policies = new Map<string, CloudResource>();
  readonly #enabled: string[] = [];
  #policyOf(owner: string): CloudResource {
    if (owner.split('/').length > 2) this.#need(owner);
    return this.#policies.get(owner) ?? { version: 1, etag: 'BwX=' };
  }

  // ----------------------------------------------------------------------------------------------------- resources

  #link(path: string): string {
    return `http://127.0.0.1:${this.#port}/compute/v1/${path}`;
  }
  #need(path: string): CloudResource {
    const thing = this.things.get(path);
    if (!thing) throw new Missing(`The resource '${path}' was not found`);
    return thing;
  }

  #neededBy(body: unknown, name = ''): readonly string[] {
    if (Array.isArray(body)) return body.flatMap((one) => this.#neededBy(one, name));
    if (typeof body === 'object' && body !== null)
      return Object.entries(body).flatMap(([key, one]) => this.#neededBy(one, key));
    if (typeof body !== 'string' || ![...links, ...listed].includes(name)) return [];
    const path = /projects\/[^/]+\/(?:global|zones|regions)\/.+$/.exec(body)?.[0];
    return path === undefined || path.includes('/images/') ? [] : [path];
  }
  #userOf(path: string): string | undefined {
    return [...this.things].find(([other, thing]) => other !== path && this.#neededBy(thing).includes(path))?.[0];
  }

  #done(path: string, kind = 'insert'): Answer {
    const [root, project, scope = 'global', place = ''] = path.split('/');
    const at = scope === 'global' ? 'global' : `${scope}/${place}`;
    const operation = `${root}/${project}/${at}/operations/operation-${++this.#operations}`;
    this.#targets.set(operation, path);
    this.#kinds.set(operation, kind);
    return ok(this.#operation(operation));
  }
  readonly #targets = new Map<string, string>();
  readonly #kinds = new Map<string, string>();
  #operation(path: string): CloudResource {
    const target = this.#targets.get(path) ?? '';
    const [, , scope = '', place = ''] = path.split('/');
    const isCompute = !target.includes('/repositories/');
    return {
      kind: 'compute#operation',
      name: isCompute ? path.split('/').at(-1) : path,
      operationType: this.#kinds.get(path) ?? 'insert',
      status: 'DONE',
      progress: 100,
      done: true,
      ...(scope === 'zones' && { zone: this.#link(`${path.split('/').slice(0, 2).join('/')}/zones/${place}`) }),
      ...(scope === 'regions' && { region: this.#link(`${path.split('/').slice(0, 2).join('/')}/regions/${place}`) }),
      selfLink: this.#link(path),
      targetLink: this.#link(target),
      response: {},
    };
  }
}

class Missing extends Error {}

/** The fields that Google adds to a new resource, limited to those that our code reads. */
function madeUp(kind: string, body: CloudResource): CloudResource {
  if (kind === 'instances') return { status: 'RUNNING' };
  if (kind === 'addresses' && body.address === undefined) return { address: '203.0.113.80', status: 'RESERVED' };
  if (kind === 'sslCertificates') return { managed: { ...(body.managed as CloudResource), status: 'PROVISIONING' } };
  return { fingerprint: 'abc=' };
}
