/** The steps for the load balancer's front end: URL map, certificate, proxies and forwarding rules. Pure. */
import { names, ports } from './layout.ts';
import { resourceOf } from './planProject.ts';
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
  const globalOf = (kind: string, name: string) => resourceOf(project, `compute ${kind}`, name, '--global');
  const rule = (name: string, proxy: string, flag: string, port: number): Step =>
    globalOf('forwarding-rules', name).step(
      `port ${port} of the address`,
      [
        '--load-balancing-scheme=EXTERNAL_MANAGED',
        '--network-tier=PREMIUM',
        `--address=${names.address}`,
        `${flag}=${proxy}`,
        `--ports=${port}`,
      ],
      { what: 'proxy', wanted: proxy, of: lastOf('target') },
    );
  const redirectMap = globalOf('url-maps', names.redirect);
  const secure: readonly Step[] = [
    globalOf('ssl-certificates', names.certificate).step(`certificate for ${domain}`, [`--domains=${domain}`], {
      what: 'domains',
      wanted: [domain],
      of: (found) => asObject(asObject(found).managed).domains,
    }),
    globalOf('target-https-proxies', names.proxyTls).step(`HTTPS proxy ${names.proxyTls}`, [
      `--url-map=${names.urlMap}`,
      `--ssl-certificates=${names.certificate}`,
      '--global-ssl-certificates',
      '--global-url-map',
    ]),
    {
      ...redirectMap.step(`redirect to https ${names.redirect}`, []),
      make: [redirectMap.run('import', `--source=${redirect}`)],
    },
  ];
  const httpProxy = globalOf('target-http-proxies', names.proxy);
  const webMap = domain === null ? names.urlMap : names.redirect;
  const toWebMap = [`--url-map=${webMap}`, '--global-url-map'];
  return [
    globalOf('url-maps', names.urlMap).step(`URL map ${names.urlMap}`, [`--default-service=${names.backend}`], {
      what: 'backend',
      wanted: names.backend,
      of: lastOf('defaultService'),
    }),
    ...(domain === null ? [] : secure),
    httpProxy.step(`HTTP proxy ${names.proxy}`, toWebMap, {
      what: 'URL map',
      wanted: webMap,
      of: lastOf('urlMap'),
      fix: httpProxy.run('update', ...toWebMap),
    }),
    ...(domain === null ? [] : [rule(names.ruleTls, names.proxyTls, '--target-https-proxy', ports.frontTls)]),
    rule(names.rule, names.proxy, '--target-http-proxy', ports.front),
  ];
}
