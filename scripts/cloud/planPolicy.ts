/**
 * The Cloud Armor security policy that limits which client addresses the load balancer admits. Pure.
 *
 * A firewall rule cannot do this, because behind the load balancer all requests come from Google's addresses.
 *
 * An existing policy is changed rule by rule, because Google cannot replace all rules at once. An address that is allowed both
 * before and after the change stays allowed throughout.
 */
import { isIP } from 'node:net';
import { names } from './layout.ts';
import { gcloudOf, resourceOf } from './planProject.ts';
import { asArray, asObject, type Command, type Step } from './step.ts';

/** The most ranges in one rule. */
const rangesMax = 10;
const firstPriority = 1000;
const lastPriority = 2_147_483_647;

interface PolicyRule {
  readonly priority: number;
  readonly action: string;
  readonly ranges: readonly string[];
}

/** Normalizes a range, so that `203.0.113.7` equals `203.0.113.7/32`, and the long and short forms of IPv6 are equal. */
function normalizeRange(range: string): string {
  const [address = '', bits] = range.split('/');
  if (isIP(address) === 0) return range;
  if (isIP(address) === 4) return `${address}/${bits ?? 32}`;
  return `${new URL(`http://[${address}]`).hostname.slice(1, -1)}/${bits ?? 128}`;
}
const distinct = (ranges: readonly string[]): readonly string[] => [...new Set(ranges.map(normalizeRange))];

const inRules = (ranges: readonly string[]): readonly (readonly string[])[] =>
  Array.from({ length: Math.ceil(ranges.length / rangesMax) }, (_, i) =>
    ranges.slice(i * rangesMax, (i + 1) * rangesMax),
  );

/** The file for `gcloud compute security-policies create`. It expects YAML, of which JSON is a subset. */
export function policyFile(cidrs: readonly string[]): string {
  const rules: readonly PolicyRule[] = [
    ...inRules(distinct(cidrs)).map((ranges, i) => ({ priority: firstPriority + i, action: 'allow', ranges })),
    { priority: lastPriority, action: 'deny(403)', ranges: ['*'] },
  ];
  const policy = {
    name: names.policy,
    description: 'distributed-log: who may come through the load balancer',
    type: 'CLOUD_ARMOR',
    rules: rules.map(({ priority, action, ranges }) => ({
      priority,
      action,
      preview: false,
      match: { versionedExpr: 'SRC_IPS_V1', config: { srcIpRanges: ranges } },
    })),
  };
  return `${JSON.stringify(policy, null, 2)}\n`;
}

/** The relevant parts of a policy: the allowed ranges, whether it denies all others, and its allow rules. */
interface Admission {
  readonly allowed: readonly string[];
  readonly refusesOthers: boolean;
  readonly allowing: readonly PolicyRule[];
  /** The priorities of all rules, including those added outside this script. */
  readonly taken: readonly number[];
}

function admissionOf(found: unknown): Admission {
  // gcloud returns a list with one policy. A rule in preview mode allows nothing.
  const rules = asArray(asObject(asArray(found)[0] ?? found).rules).map(({ priority, action, preview, match }) => {
    const { srcIpRanges } = asObject(asObject(match).config);
    const ranges = Array.isArray(srcIpRanges) ? (srcIpRanges as string[]).map(normalizeRange) : [];
    return { priority: Number(priority), action: preview === true ? 'none' : String(action), ranges };
  });
  const allowing = rules.filter(({ priority, action }) => action === 'allow' && priority !== lastPriority);
  return {
    allowed: distinct(allowing.flatMap(({ ranges }) => ranges)),
    refusesOthers: rules.some(({ priority, action }) => priority === lastPriority && action.startsWith('deny')),
    allowing,
    taken: rules.map(({ priority }) => priority),
  };
}

/** Each rule keeps the ranges that are still wanted, so they never lose access, and takes new ones while it has capacity. */
function changesOf(project: string, found: Admission, wanted: readonly string[]): readonly Command[] {
  const { allowed, refusesOthers, allowing, taken } = found;
  const change = (verb: 'create' | 'update' | 'delete', priority: number, ...flags: readonly string[]): Command =>
    gcloudOf(project).run(
      ...['compute', 'security-policies', 'rules', verb, `${priority}`, `--security-policy=${names.policy}`],
      ...flags,
    );
  const from = (ranges: readonly string[]): string => `--src-ip-ranges=${ranges.join(',')}`;
  const newcomers = wanted.filter((range) => !allowed.includes(range));
  const changes = allowing.flatMap(({ priority, ranges }): readonly Command[] => {
    const kept = ranges.filter((range) => wanted.includes(range));
    const added = newcomers.splice(0, rangesMax - kept.length);
    if (kept.length + added.length === 0) return [change('delete', priority)];
    if (kept.length === ranges.length && added.length === 0) return [];
    return [change('update', priority, from([...kept, ...added]))];
  });
  let next = firstPriority;
  for (const ranges of inRules(newcomers)) {
    while (taken.includes(next)) next++;
    changes.push(change('create', next++, '--action=allow', from(ranges)));
  }
  return refusesOthers ? changes : [...changes, change('update', lastPriority, '--action=deny-403')];
}

export function policyStep(project: string, cidrs: readonly string[], file: string): Step {
  const { step } = resourceOf(project, 'compute security-policies', names.policy);
  const wanted = distinct(cidrs);
  return step(`security policy ${names.policy}`, [`--file-name=${file}`, '--file-format=yaml'], {
    what: 'addresses',
    wanted: { allowed: wanted, refusesOthers: true },
    of: admissionOf,
    fix: (found) => changesOf(project, found as Admission, wanted),
  });
}
