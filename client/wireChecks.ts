/** Makes the compiler compare the published interfaces that mirror a response with its declaration. Nothing imports this file. */
import type { QueueSettings } from './queues/context.ts';
import type { JobCounts } from './queues/types.ts';
import type { DeadLetter, GroupStatus, GroupSummary, ListedFolder, ListedStream } from './types.ts';
import type {
  CountedQueue,
  GroupDetailsJson,
  GroupJson,
  LeasedMessage,
  LetterJson,
  QueueJson,
  StreamsLine,
} from './wire.ts';
import type { LeasedJob } from './workers/plan.ts';

/** This compiles only if the response fits the published type, and has all of its members, including the optional ones. */
type Fits<Body extends Published & Record<Exclude<keyof Published, keyof Body>, never>, Published> = Body;

type ElementOf<List> = NonNullable<List> extends readonly (infer Element)[] ? Element : never;
/** The library turns these into dates. */
type Time = 'time' | 'due';

export type PublishedTypeChecks = [
  Fits<Extract<StreamsLine, { readonly id: number }>, ListedStream>,
  Fits<Extract<StreamsLine, { readonly folder: string }>, ListedFolder>,
  Fits<GroupJson, GroupSummary>,
  Fits<GroupDetailsJson, GroupStatus>,
  Fits<ElementOf<GroupDetailsJson['behind']>, ElementOf<GroupStatus['behind']>>,
  Fits<ElementOf<GroupDetailsJson['tenants']>, ElementOf<GroupStatus['tenants']>>,
  Fits<Omit<LetterJson, Time>, Omit<DeadLetter<unknown>, Time>>,
  Fits<NonNullable<LeasedMessage['job']>, LeasedJob>,
  Fits<QueueJson, QueueSettings>,
  Fits<CountedQueue['counts'], JobCounts>,
];
