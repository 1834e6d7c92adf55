/** Runs `use`, and collects what the test kit writes to stderr meanwhile, one entry per warning. */
export async function withWarnings(use: (warnings: readonly string[]) => Promise<void>): Promise<void> {
  const warnings: string[] = [];
  const { write } = process.stderr;
  process.stderr.write = (text, ...rest: unknown[]) => {
    if (!String(text).startsWith('distributed-log/testing: '))
      return Reflect.apply(write, process.stderr, [text, ...rest]);
    warnings.push(String(text));
    return true;
  };
  try {
    await use(warnings);
  } finally {
    process.stderr.write = write;
  }
}
