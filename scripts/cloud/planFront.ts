/** The steps for the load balancer's front end: URL map, certificate, proxies and forwarding rules. Pure. */
import { names, ports } from './layout.ts';
import { gcloudOf } from './planProject.ts';
import { asObject, lastOf, type Step } from './step.ts';

interface Front {
  readonly project: string;
  readonly domain: string | null;
  /** The file that `redirectFile` is written to. */
  readonly redirect: string;
}

export const redirectFile = `${JSON.stringify(
  {
    name: names.redirect,
    defaultUrlRedirect: { httpsRedirect: true, redirectResponseCode: 'PERMANENT_REDIRECT' },
  },
  null,
  2,
)}\n`;

export function frontSteps({ project, domain, redirect }: Front): readonly Step[] {
  const { ask, run } = gcloudOf(project);
  const compute = (kind: string, name: string): readonly string[] => ask('compute', kind, 'describe', name, '--global');
  const webMap = domain === null ? names.urlMap : names.redirect;
  const rule = (name: string, proxy: string, flag: string, port: number): Step => ({
    title: `port ${port} of the address`,
    look: {
      argv: compute('forwarding-rules', name),
      expects: [{ what: 'proxy', wanted: proxy, of: lastOf('target') }],
    },
    make: [
      run(
        'compute',
        'forwarding-rules',
        'create',
        name,
        '--global',
        '--load-balancing-scheme=EXTERNAL_MANAGED',
        '--network-tier=PREMIUM',
        `--address=${names.address}`,
        `${flag}=${proxy}`,
        `--ports=${port}`,
      ),
    ],
    remove: [run('compute', 'forwarding-rules', 'delete', name, '--global')],
  });
  const map: Step = {
    title: `URL map ${names.urlMap}`,
    look: {
      argv: compute('url-maps', names.urlMap),
      expects: [{ what: 'backend', wanted: names.backend, of: lastOf('defaultService') }],
    },
    make: [run('compute', 'url-maps', 'create', names.urlMap, '--global', `--default-service=${names.backend}`)],
    remove: [run('compute', 'url-maps', 'delete', names.urlMap, '--global')],
  };
  const secure: readonly Step[] =
    domain === null
      ? []
      : [
          {
            title: `certificate for ${domain}`,
            look: {
              argv: compute('ssl-certificates', names.certificate),
              expects: [
                { what: 'domains', wanted: [domain], of: (found) => asObject(asObject(found).managed).domains },
              ],
            },
            make: [run('compute', 'ssl-certificates', 'create', names.certificate, '--global', `--domains=${domain}`)],
            remove: [run('compute', 'ssl-certificates', 'delete', names.certificate, '--global')],
          },
          {
            title: `HTTPS proxy ${names.proxyTls}`,
            look: { argv: compute('target-https-proxies', names.proxyTls) },
            make: [
              run(
                'compute',
                'target-https-proxies',
                'create',
                names.proxyTls,
                '--global',
                `--url-map=${names.urlMap}`,
                `--ssl-certificates=${names.certificate}`,
                '--global-ssl-certificates',
                '--global-url-map',
              ),
            ],
            remove: [run('compute', 'target-https-proxies', 'delete', names.proxyTls, '--global')],
          },
          {
            title: `redirect to https ${names.redirect}`,
            look: { argv: compute('url-maps', names.redirect) },
            make: [run('compute', 'url-maps', 'import', names.redirect, '--global', `--source=${redirect}`)],
            remove: [run('compute', 'url-maps', 'delete', names.redirect, '--global')],
          },
        ];
  return [
    map,
    ...secure,
    {
      title: `HTTP proxy ${names.proxy}`,
      look: {
        argv: compute('target-http-proxies', names.proxy),
        expects: [
          {
            what: 'URL map',
            wanted: webMap,
            of: lastOf('urlMap'),
            fix: run(
              'compute',
              'target-http-proxies',
              'update',
              names.proxy,
              '--global',
              `--url-map=${webMap}`,
              '--global-url-map',
            ),
          },
        ],
      },
      make: [
        run(
          'compute',
          'target-http-proxies',
          'create',
          names.proxy,
          '--global',
          `--url-map=${webMap}`,
          '--global-url-map',
        ),
      ],
      remove: [run('compute', 'target-http-proxies', 'delete', names.proxy, '--global')],
    },
    ...(domain === null ? [] : [rule(names.ruleTls, names.proxyTls, '--target-https-proxy', ports.frontTls)]),
    rule(names.rule, names.proxy, '--target-http-proxy', ports.front),
  ];
}
