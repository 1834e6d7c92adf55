/** A preloaded module (mutant.ts). Its query names the seeded bug for each real module. Only the product's own imports are changed. */
import { registerHooks } from 'node:module';

const root = new URL('../../../', import.meta.url).href;
const replacements = new URL(import.meta.url).searchParams;
/** The simulated opening stands in for a module of the product. */
const affected =
  /^(protocol|database|actors|api|http|client|server\/embedded)\/|\/library\/embedded\/embeddedInstance\.ts$/;

registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    const bug = replacements.get(resolved.url.slice(root.length));
    const isAffected = affected.test(context.parentURL?.slice(root.length) ?? '');
    return bug && isAffected ? nextResolve(root + bug, context) : resolved;
  },
});
