/**
 * Reads the forms of a record that this library does not write. Pure.
 *
 * The libraries from 0.11.0 to 0.13.0 keep 0.10.0 away from values that it would misread. They append a *seal*, which looks like a start
 * with a version that no process has, and put all later records into the field `sealed`. Neither means anything to this library.
 */
import type { Instance } from '../instance.ts';

/** An event must not have this field. */
export const sealField = '$seal';
export const isSeal = (message: Readonly<Record<string, unknown>>): boolean => Boolean(message[sealField]);

export const unsealed = <Body extends object>(body: Body & { readonly sealed?: Body }): Body => body.sealed ?? body;

/** 0.13.0 writes this field instead of `isAnchor` if the record has shared lists. */
export const isSharingAnchor = (record: unknown): boolean =>
  (record as { readonly isSharingAnchor?: unknown } | null | undefined)?.isSharingAnchor === true;

/** A record of 0.10.0 does not name its stream. Only its run can show that a program has copied it from another instance. */
export const isOfAnotherRun = (whole: Instance | undefined, recorded: Instance | null | undefined): boolean =>
  Boolean(whole && recorded && whole.run !== recorded.run);
