/** The queues of a small application. The server adds jobs to them, and the workers run those. */
import { setTimeout } from 'node:timers/promises';
import { type Log, RetryLater } from 'distributed-log/client';

export const queuesOf = (log: Log<string>) => ({
  mails: log.queue<{ to: string }>('mails'),
  reports: log.queue<null>('reports'),
  contacts: log.queue<{ name: string }>('contacts'),
  thumbnails: log.queue<{ image: string }, string>('thumbnails'),
});

/** One write has both, so there is no user without a mail, and no mail without a user. It fails if the user exists. */
export async function signUp(log: Log<string>, email: string): Promise<void> {
  const user = { stream: `users/${encodeURIComponent(email)}`, values: [{ email }], expected: '-1' };
  await log.appendAll([user, queuesOf(log).mails.prepare({ to: email })]);
}

export async function work(
  log: Log<string>,
  crmUrl: string,
  sendMail: (to: string, text: string) => void,
): Promise<void> {
  const { mails, reports, contacts, thumbnails } = queuesOf(log);
  const leaseMs = 3_000; // After this time, another worker gets the jobs of a killed one.
  mails.work(({ value }) => sendMail(value.to, 'Welcome!'), { leaseMs });
  reports.work(async () => {
    let users = 0;
    for await (const _ of log.stream('users/*').read()) users++;
    sendMail('boss@example.com', `Users so far: ${users}`);
  });
  contacts.work(
    async ({ value, tenant, signal }) => {
      const { ok, status } = await fetch(`${crmUrl}/${tenant}`, { method: 'POST', body: value.name, signal });
      if (status === 429) throw new RetryLater({ afterMs: 1_000, hold: 'tenant' }); // This uses no try.
      if (!ok) throw new Error(`the CRM answered ${status}`);
    },
    { leaseMs, tenantLimit: { rate: { max: 2, perMs: 1_000 } } }, // For all workers together.
  );
  // The wait stands in for an image library.
  thumbnails.work(({ value, signal }) => setTimeout(1_000, `small-${value.image}`, { signal }), { leaseMs });
  await reports.schedule('nightly', null, { cron: '30 2 * * *' }); // Setting it again changes nothing.
}
