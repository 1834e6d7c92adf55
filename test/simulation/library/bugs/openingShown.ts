/** Users see the whole name under which an embedded worker claims. */
export * from '../../../../database/schema/holders.ts';

export const workerOf = ({ worker }: { readonly worker: string }): string => worker;
