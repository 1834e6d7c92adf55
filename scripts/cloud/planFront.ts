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
    rule(names.ruleTls, names.proxyTls, '--target-https-proxy', ports.frontTls),
  ];
  const toHttps: Step = {
    ...redirectMap.step(`redirect to https ${names.redirect}`, []),
    make: [redirectMap.run('import', `--source=${redirect}`)],
  };
  const httpProxy = globalOf('target-http-proxies', names.proxy);
  const webMap = domain === null ? names.urlMap : names.redirect;
  const toWebMap = [`--url-map=${webMap}`, '--global-url-map'];
  return [
    globalOf('url-maps', names.urlMap).step(`URL map ${names.urlMap}`, [`--default-service=${names.backend}`], {
      what: 'backend',
      wanted: names.backend,
      of: lastOf('defaultService'),
    }),
    // Port 80 stops serving first, so that it accepts no token even if HTTPS cannot be set up.
    ...(domain === null ? [] : [toHttps]),
    httpProxy.step(`HTTP proxy ${names.proxy}`, toWebMap, {
      what: 'URL map',
      wanted: webMap,
      of: lastOf('urlMap'),
      fix: httpProxy.run('update', ...toWebMap),
    }),
    ...(domain === null ? [] : secure),
    rule(names.rule, names.proxy, '--target-http-proxy', ports.front),
  ];
}

/** The steps that only a domain needs, in the order in which `--no-domain` removes them. */
export function httpsRemovals(project: string): readonly Step[] {
  const stepsFor = (domain: string | null): readonly Step[] => frontSteps({ project, domain, redirect: '' });
  const plain = new Set(stepsFor(null).map(({ title }) => title));
  return stepsFor('the domain')
    .filter(({ title }) => !plain.has(title))
    .toReversed();
}
