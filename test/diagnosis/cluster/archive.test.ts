/** What a node reports about the archive in `/cluster`, `/health` and its metrics. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeView } from '../../../actors/observation.ts';
import { ChangeLines } from '../../../actors/observer/changeLines.ts';
import type { ArchiveProgress } from '../../../actors/status.ts';
import type { HealthProblem } from '../../../api/health.ts';
import type { NodePast, PastEvent } from '../../../api/incidentShapes.ts';
import { changesIn } from '../../../diagnosis/incidents/changes.ts';
import { eventOfLogLine } from '../../../diagnosis/incidents/logEvents.ts';
import { sentence } from '../../../diagnosis/incidents/words.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import { Configurations } from '../../../protocol/membership/configurations.ts';
import { call } from '../../support/httpCall.ts';
import { inWorld, jsonOf, metricsAt, until } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';

const Archive = suite('http: the state of the archive');

const archive = { timeline: '0123456789abcdef-01234567', firstId: 5, seconds: 86_400 };
const denied = { kind: 'unavailable', message: 's3://payroll: access denied' } as const;

async function problemsAt(url: string, headers: Record<string, string> = {}): Promise<readonly HealthProblem[]> {
  const answer = await fetch(`${url}/health`, { headers });
  assert.is(answer.status, 200);
  return ((await jsonOf(answer)).troubles ?? []) as HealthProblem[];
}

Archive(
  'is shown in /cluster beside the local start, and its changes are passed on and audited',
  inWorld(async ({ url, port, node, lines }) => {
    node.clusterPatch = { archive, firstId: 90 };
    node.orderOutcome = { kind: 'done', revision: 7 };
    const view = await jsonOf(await fetch(`${url}/cluster`));
    assert.equal([view.first_id, view.archive], [90, { timeline: archive.timeline, first_id: 5, seconds: 86_400 }]);
    const patch = (change: unknown) => call(port, '/cluster', { method: 'PATCH', body: JSON.stringify(change) });
    const changes = [{ archive: { seconds: 0 } }, { archive: 'off' }];
    for (const change of changes) assert.is((await patch(change)).status, 200);
    for (const [wrong, detail] of [
      ['on', /^"archive" must be .*"off"/],
      [{}, /^"archive.seconds" is missing/],
      [{ seconds: -1 }, /^"archive.seconds" must be an integer/],
      [{ seconds: 60, bytes: 1 }, /^"archive" has the unknown field "bytes"; it accepts seconds/],
    ] as const) {
      const { status, json } = await patch({ archive: wrong });
      assert.is(status, 400);
      assert.match(String(json.detail), detail);
    }
    assert.equal(
      node.orders.map(({ change }) => change),
      changes,
    );
    assert.ok(
      lines.some(({ event, fields }) => event === 'deed' && fields.what === 'PATCH /cluster {"archive":"off"}'),
    );
  }),
);

Archive(
  'is a problem after a minute of lag, and at once if it cannot recover by itself',
  inWorld(async ({ url, node }) => {
    node.clusterPatch = { archive };
    const cases: readonly (readonly [ArchiveProgress | null, string | undefined, RegExp?])[] = [
      [{ lagSeconds: null, error: null }, undefined],
      [{ lagSeconds: 59, error: denied }, undefined],
      [{ lagSeconds: 60, error: denied }, 'ARCHIVE_BEHIND', /60 seconds behind.*payroll: access denied/],
      [{ lagSeconds: 60, error: null }, 'ARCHIVE_BEHIND', /No upload has failed/],
      [{ lagSeconds: 1, error: { kind: 'conflict', message: 'foreign chunk' } }, 'ARCHIVE_CONFLICT', /foreign chunk/],
      [null, 'ARCHIVE_URL_MISSING', /archive off/],
    ];
    for (const [progress, code, hint = /^$/] of cases) {
      node.statusPatch = { archive: progress };
      const [problem] = await problemsAt(url);
      assert.is(problem?.code, code);
      assert.match(problem?.hint ?? '', hint);
      const lag = progress?.lagSeconds ?? undefined;
      assert.is((await jsonOf(await fetch(`${url}/health`))).archive_lag_seconds, lag);
      const metrics = await metricsAt(url);
      assert.is(/^dlog_archive_lag_seconds (.+)$/m.exec(metrics)?.[1], lag?.toString());
      assert.match(metrics, `\ndlog_archive_url_missing ${progress ? 0 : 1}\n`);
    }
  }),
);

const apiToken = 'a-token-for-this-test-only';
Archive(
  "hides the store's error from callers who may not read the log",
  inWorld(
    async ({ url, node }) => {
      for (const kind of ['unavailable', 'conflict'] as const) {
        node.statusPatch = { archive: { lagSeconds: 61, error: { ...denied, kind } } };
        for (const headers of [{}, { authorization: 'Bearer wrong' }]) {
          const problems = await problemsAt(url, headers);
          assert.is(problems.length, 1);
          assert.not.match(JSON.stringify(problems), 'payroll');
        }
        assert.match(JSON.stringify(await problemsAt(url, { authorization: `Bearer ${apiToken}` })), 'payroll');
      }
      assert.is((await fetch(`${url}/cluster/archive`)).status, 401);
    },
    { apiToken, tokenFor: 'all' },
  ),
);

Archive(
  'is named in the hint for a full disk when it holds back retention',
  inWorld(async ({ url, node }) => {
    const hint = async (progress: ArchiveProgress | null, leaderId = 1): Promise<string> => {
      node.statusPatch = { diskFull: true, archive: progress, leaderId };
      return (
        (await problemsAt(url)).find(({ code }) => code === 'DISK_FULL')?.hint ??
        'no hint about the archive or the disk'
      );
    };
    assert.not.match(await hint(null), 'archive');
    node.clusterPatch = { archive };
    assert.not.match(await hint({ lagSeconds: 2, error: null }), 'archive');
    assert.match(await hint({ lagSeconds: 0, error: denied }), 'The archive is holding back retention');
    assert.match(await hint(null), /holding back retention.*no ARCHIVE_URL/);
    assert.match(await hint({ lagSeconds: null, error: null }, 3), 'Only archived messages can be removed');
  }),
);

slow(Archive)(
  "is reported by a follower from the leader's view",
  inWorld(async ({ url, node }) => {
    const progress = async () => jsonOf(await fetch(`${url}/cluster/archive`));
    node.statusPatch = { archive: { lagSeconds: 1.23456, error: null } };
    assert.equal(await progress(), { lag_seconds: 1.235, error: null });

    node.statusPatch = { leaderId: 3, archive: { lagSeconds: null, error: null } };
    node.holdingViews = true;
    const asked = progress();
    await until(() => node.watchers.size > 0, 'the node to watch its peers');
    const viewOf = (id: number, archive: ArchiveProgress) => ({ node: id, status: { archive } }) as NodeView;
    node.show(
      { ageMs: 0, view: viewOf(2, { lagSeconds: 1, error: null }) },
      { ageMs: 0, view: viewOf(3, { lagSeconds: 70, error: denied }) },
    );
    assert.equal(await asked, { lag_seconds: 70, error: denied.message });
    assert.equal(await progress(), { lag_seconds: null, error: null }, 'the leader is silent');
    assert.is(node.watchers.size, 0);
  }),
);

Archive('has its changes described among the incidents', () => {
  const events: PastEvent[] = [];
  const plain = new Configurations(new Map([[1, 'disk']])).newest;
  const lines = new ChangeLines(
    {
      write: (_level, name, _message, fields) => {
        const event = eventOfLogLine(1, name, fields);
        if (event) events.push({ ...event, at: events.length });
      },
    },
    plain,
  );
  const start = { index: 1, firstId: 1, lamport: 0 };
  const state = { timelines: [{ name: archive.timeline, start }], start, gaps: [] };
  for (const seconds of [0, 30 * 86_400, 30 * 86_400, 0])
    lines.committed(new Configuration({ ...plain, archive: { ...state, seconds } }));
  lines.committed(plain);
  const past: NodePast = { id: 1, heard: 'itself', clock: null, since: 0, events, slices: [], absences: [] };
  assert.equal(
    changesIn([past]).map((incident) => sentence(incident)),
    [
      'the archive was turned on',
      'the archive now keeps 30 d',
      'the archive now keeps everything',
      'the archive was turned off',
    ],
  );
});

Archive.run();
