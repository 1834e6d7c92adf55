/** The tokens that the differential test tries. Their rights refer to the streams, the group and the queue of scenes.ts. */
import { createHash } from 'node:crypto';

const rightsByToken = {
  metrics: 'metrics',
  reader: 'read',
  writer: 'write',
  admin: 'admin',
  stranger: 'read:other/,write:other/,key:reserved/',
  'prefix-reader': 'read:chat/,read:bank/,read:jobs/mails/',
  'prefix-writer': 'write:chat/,write:bank/,write:jobs/mails/,no-fork',
  'prefix-owner': 'read:chat/,write:chat/,read:bank/,write:bank/,read:jobs/mails/,write:jobs/mails/',
  'one-stream': 'read=chat/tea,write=chat/tea,read=bank/a,read=jobs/mails/bob,read=jobs/mails/cy,write=jobs/mails/u',
  consumer: 'read:bank/,write=dead/audit,read:jobs/mails/,write=dead/mails',
  'letter-reader': 'read=dead/audit,read=dead/mails',
  worker:
    'read:bank/,read=dead/audit,write=dead/audit,read:jobs/mails/,write:jobs/mails/,read=dead/mails,write=dead/mails',
} as const;

/** `none` sends no token, `wrong` one that the node does not know, `owner` its API_TOKEN, and `cookie` a session of `worker`. */
export type TokenName = keyof typeof rightsByToken | 'none' | 'wrong' | 'owner' | 'cookie';

export const tokenNames = ['none', 'wrong', 'owner', 'cookie', ...Object.keys(rightsByToken)] as readonly TokenName[];

export const secretOf = (name: TokenName): string => `secret-of-${name}`;

export const tokenFileText: string = Object.entries(rightsByToken)
  .map(([name, rights]) => {
    const digest = createHash('sha256').update(secretOf(name as TokenName));
    return `${name} ${rights} sha256:${digest.digest('hex')}\n`;
  })
  .join('');
