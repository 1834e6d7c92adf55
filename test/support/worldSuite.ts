/** Suites in which each test gets a new world, such as a node or a user with a cluster. */
import { suite } from 'uvu';

type Body<World> = (world: World) => Promise<void>;

/**
 * Returns a replacement for uvu's `suite`. `inWorld` makes a test that starts a world, runs the body and ends the world. As in
 * node:test, the options of a test come between its name and its body.
 */
export function worldSuite<World, Options>(inWorld: (body: Body<World>, options?: Options) => () => Promise<void>) {
  return (title: string) => {
    const tests = suite(title);
    const add = (name: string, ...rest: [Body<World>] | [Options, Body<World>]): void =>
      tests(name, rest.length === 1 ? inWorld(rest[0]) : inWorld(rest[1], rest[0]));
    return Object.assign(add, { run: () => tests.run() });
  };
}
