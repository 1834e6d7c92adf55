/** Jest runs this in its default sandbox, where `require` loads no ES module and `import()` throws. */
// biome-ignore-all lint/correctness/noUndeclaredVariables: Jest provides `jest`, `test` and `expect`
const required = require('./required.cjs');
const { run } = require('./scenarios.cjs');

jest.setTimeout(120_000);

test('runs every scenario', () => run(required, required));

test('works with a copy that Jest has loaded anew', async () => {
  let other;
  jest.isolateModules(() => {
    other = require('./required.cjs');
  });
  expect(other.client.connect).not.toBe(required.client.connect);
  await run(required, other, ['errors', 'workflows']);
});

test('runs a workflow under fake timers', async () => {
  jest.useFakeTimers();
  await run(required, required, ['workflows']).finally(() => jest.useRealTimers());
});
