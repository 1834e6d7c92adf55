/** How much of each limit a queue or a group uses, and the tenants that lag most. */

import type { GroupStatus, LimitStatus, TenantStatus } from '../../client/index.ts';
import { Action } from '../consumers/actions.tsx';
import { Fact } from '../controls.tsx';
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

function describeLimit({ concurrency, rate }: LimitStatus): string {
  const [w, f] = [words.value, format.value];
  const sizes = [
    concurrency && w.atOnce(f.count(concurrency)),
    rate && w.startsPer(f.count(rate.max), spanOf(rate.per_ms)),
  ];
  return sizes.filter(Boolean).join('; ');
}

interface TenantProps {
  readonly status: GroupStatus;
  readonly tenant: TenantStatus;
  readonly showsRate: boolean;
}

function TenantRow({ status, tenant, showsRate }: TenantProps) {
  const [w, f] = [words.value, format.value];
  const { concurrency, rate } = tenant.limit ?? status.tenant_limit ?? {};
  const cause = tenant.paused ? 'pause' : tenant.waits_for;
  return (
    <tr>
      <th scope="row">
        <Text of={tenant.tenant} />
        {tenant.limit && <small>{w.ownLimit(describeLimit(tenant.limit))}</small>}
        {cause && <small class="warn">{w[`own_${cause}`]}</small>}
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
      {showsRate && <td class="number">{rate && <Use used={tenant.rate_used ?? 0} of={rate.max} />}</td>}
      {'queue' in status && (
        <td class="number">
          <Action group={status.group} isQueue tenant={tenant.tenant} action={tenant.paused ? 'resume' : 'pause'} />
        </td>
      )}
    </tr>
  );
}

/** Shows nothing for a group that has no limit, hold or tenant. */
export function Tenants({ status }: { readonly status: GroupStatus }) {
  const w = words.value;
  const { limit, tenant_limit: each, tenants = [], waits_for } = status;
  if (!limit && !each && !waits_for && tenants.length === 0) return null;
  const sharedRate = each?.rate && w.startsIn(spanOf(each.rate.per_ms));
  const rateColumn = tenants.some((tenant) => tenant.limit?.rate) ? w.rateUsed : sharedRate;
  const columns = [w.unfinished, w.running, rateColumn, 'queue' in status && w.actions].flatMap((name) => name || []);
  return (
    <section class="panel tenants" aria-label={w.limitsAndTenants}>
      <h3>{w.limitsAndTenants}</h3>
      {waits_for && <p class="warn">{w[`all_${waits_for}`]}</p>}
      {limit && (
        <dl class="job-counts">
          {limit.concurrency && (
            <Fact label={w.running}>
              <Use used={status.leased} of={limit.concurrency} />
            </Fact>
          )}
          {limit.rate && (
            <Fact label={w.startsIn(spanOf(limit.rate.per_ms))}>
              <Use used={status.rate_used ?? 0} of={limit.rate.max} />
            </Fact>
          )}
        </dl>
      )}
      {each && <p class="note">{w.eachTenant(describeLimit(each))}</p>}
      {!limit && !each && !tenants.some((tenant) => tenant.limit) && <p class="note">{w.noLimits}</p>}
      {tenants.length > 0 && (
        <Table label={w.tableOf(w.tenants)} texts={[w.tenants]} numbers={columns}>
          {tenants.map((tenant) => (
            <TenantRow key={tenant.tenant} status={status} tenant={tenant} showsRate={!!rateColumn} />
          ))}
        </Table>
      )}
    </section>
  );
}
