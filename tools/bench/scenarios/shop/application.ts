/** The scenario `application`: orders are placed and billed, as contests.ts describes. Only this log is aged. The others begin empty. */
import type { Scenario } from '../../engine/compare.ts';
import { ours } from '../../systems/ours.ts';
import { nats } from '../../systems/peers/nats.ts';
import { rabbitmq } from '../../systems/peers/rabbitmq.ts';
import { loneRedis } from '../../systems/peers/redis.ts';
import { age } from './ageing.ts';
import { bullShop } from './bullShop.ts';
import { bill, place, wake, warmUp } from './contests.ts';
import { natsShop } from './natsShop.ts';
import { rabbitShop } from './rabbitShop.ts';

export const application: Scenario = {
  name: 'application',
  words: 'an application places and bills orders on an aged log, beside RabbitMQ, NATS JetStream and BullMQ',
  minutes: 6,
  runs: 5,
  seconds: 1,
  sides: [
    { name: 'ours', system: ours, prepare: age },
    { name: 'rabbitmq', system: rabbitmq, openShop: rabbitShop },
    { name: 'nats', system: nats, openShop: natsShop },
    { name: 'bullmq', system: loneRedis, openShop: bullShop },
  ],
  contests: () => [warmUp, place(64), place(1), bill(64), bill(8), bill(1), wake],
};
