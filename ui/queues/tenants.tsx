/** How much of each limit a queue or a group uses, and the tenants that lag most. */
import type { GroupStatus, TenantStatus } from '../../client/index.ts';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { spanOf, Text, words } from './parts.tsx';

/** "3 of 5" with a bar, or only the number if there is no limit. */
function Use({ used, of }: { readonly used: number; readonly of: number | undefined }) {
  const { count } = format.value;
  if (!of) return <>{count(used)}</>;
  return (
    <span class={used >= of ? 'use warn' : 'use'}>
      {words.value.usedOf(count(used), count(of))}
      <Bar share={used / of} />
    </span>
  );
}

const Bar = ({ share }: { readonly share: number }) => (
  <svg class="share" viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
    <rect width={Math.min(100, 100 * share)} height="1" />
  </svg>
);

function TenantRow({ status, tenant }: { readonly status: GroupStatus; readonly tenant: TenantStatus }) {
  const [w, f] = [words.value, format.value];
  const { concurrency, rate } = status.tenant_limit ?? {};
  return (
    <tr>
      <th scope="row">
        <Text of={tenant.tenant} />
        {tenant.waits_for && <small class="warn">{w[`own_${tenant.waits_for}`]}</small>}
      </th>
      <td class="number">
        <span class="use">
          {f.count(tenant.lag)}
          <Bar share={tenant.lag / Math.max(1, status.lag)} />
        </span>
      </td>
      <td class="number">
        <Use used={tenant.leased} of={concurrency} />
      </td>
      {rate && (
        <td class="number">
          <Use used={tenant.rate_used ?? 0} of={rate.max} />
        </td>
      )}
    </tr>
  );
}

/** Shows nothing for a group that has no limit, hold or tenant. */
export function Tenants({ status }: { readonly status: GroupStatus }) {
  const [w, f] = [words.value, format.value];
  const { limit, tenant_limit: each, tenants = [], waits_for } = status;
  if (!limit && !each && !waits_for && tenants.length === 0) return null;
  const eachSizes = [
    each?.concurrency && w.atOnce(f.count(each.concurrency)),
    each?.rate && w.startsPer(f.count(each.rate.max), spanOf(each.rate.per_ms)),
  ];
  const rateColumn = each?.rate ? [w.startsIn(spanOf(each.rate.per_ms))] : [];
  return (
    <section class="panel tenants" aria-label={w.limitsAndTenants}>
      <h3>{w.limitsAndTenants}</h3>
      {waits_for && <p class="warn">{w[`all_${waits_for}`]}</p>}
      {limit && (
        <dl class="job-counts">
          {limit.concurrency && (
            <div>
              <dt>{w.running}</dt>
              <dd>
                <Use used={status.leased} of={limit.concurrency} />
              </dd>
            </div>
          )}
          {limit.rate && (
            <div>
              <dt>{w.startsIn(spanOf(limit.rate.per_ms))}</dt>
              <dd>
                <Use used={status.rate_used ?? 0} of={limit.rate.max} />
              </dd>
            </div>
          )}
        </dl>
      )}
      {each && <p class="note">{w.eachTenant(eachSizes.filter(Boolean).join('; '))}</p>}
      {!limit && !each && <p class="note">{w.noLimits}</p>}
      {tenants.length > 0 && (
        <Table label={w.tableOf(w.tenants)} texts={[w.tenants]} numbers={[w.unfinished, w.running, ...rateColumn]}>
          {tenants.map((tenant) => (
            <TenantRow key={tenant.tenant} status={status} tenant={tenant} />
          ))}
        </Table>
      )}
    </section>
  );
}
