/**
 * Manages what a local cluster stores besides the nodes' own files: its secret, and a record of which nodes live here and whether
 * their log is on disk or in memory.
 *
 * A directory is only ever removed if it contains nothing but a node's files.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { emptyLogWarning } from '../../server/dataFolders.ts';
import { blockedPortWarning } from '../../server/portAdvice.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { unfinishedPrefix } from '../../storage/fence.ts';
import { makeFolder } from '../../storage/fileDisk.ts';
import { fileSystemAt } from '../../storage/fileSystem.ts';
import { privateFile, privateFolder } from '../../storage/modes.ts';
import type { ClusterOptions, Plan } from './plan.ts';

interface ClusterRecord {
  readonly version: 1;
  readonly ids: readonly number[];
  readonly memory: boolean;
}

export type Preparation =
  { readonly kind: 'ready'; readonly said: readonly string[] } | { readonly kind: 'refused'; readonly reason: string };

/** The names of a node's files (actors/store/segments/segmentFiles.ts, identityFile.ts, storage/). */
const ownName =
  /^(?:identity|reserve|unfinished-rewrite|index-\d+|diary(?:\.new|\.aside)?|(?:quarantined-\d+-(?:old-)?|rescued-\w+-)?segment-\d+|\.?lock.*)$/;

/** The entries of a directory that no node created, or undefined if the directory does not exist. */
function foreignFilesIn(folder: string): readonly string[] | undefined {
  if (!existsSync(folder)) return undefined;
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => !entry.name.startsWith(unfinishedPrefix) && (entry.isDirectory() || !ownName.test(entry.name)))
    .map((entry) => entry.name);
}

/** Prepares the data directory for a start, or says why it cannot. A log on disk is removed only on request. */
export function prepareFolder(plan: Plan, options: ClusterOptions): Preparation {
  try {
    return prepare(plan, options);
  } catch (error) {
    return { kind: 'refused', reason: explainDiskError(error as NodeJS.ErrnoException, options.dataDir) };
  }
}

/** Warnings about ports and folders that the user would otherwise find only in a node's log, or nowhere. */
export function warningsOf(plan: Plan, options: ClusterOptions): readonly string[] {
  const said = plan.started.flatMap(({ port }) => blockedPortWarning(port) ?? []);
  const emptyLog = emptyLogWarning(
    options.dataDir,
    plan.nodes.map(({ id }) => id),
  );
  if (emptyLog) said.push(`warning: ${emptyLog}. To go on with that, start the cluster with its old --port`);
  const { forgets } = fileSystemAt(options.dataDir);
  if (forgets !== null && !options.memory)
    said.push(`warning: a power cut may lose the data in ${options.dataDir}: ${forgets}`);
  try {
    mkdirSync(plan.logDir, { recursive: true, mode: privateFolder });
    for (const { id } of plan.started) closeSync(openSync(join(plan.logDir, `node_${id}.log`), 'a', privateFile));
  } catch (error) {
    said.push(`log files cannot be written: ${explainDiskError(error as NodeJS.ErrnoException, plan.logDir)}`);
  }
  return said;
}

function prepare(plan: Plan, options: ClusterOptions): Preparation {
  const record = recordIn(plan.recordFile);
  const ids = plan.nodes.map(({ id }) => id);
  if (options.only !== null) {
    const same = record !== undefined && record.ids.join() === ids.join() && record.memory === options.memory;
    if (!same || !existsSync(plan.secretFile)) {
      return {
        kind: 'refused',
        reason: `${options.dataDir} does not hold a cluster of nodes ${ids.join(', ')}${options.memory ? ' in memory' : ''}. Start the whole cluster first: ${plan.launcher.command}`,
      };
    }
    return { kind: 'ready', said: [] };
  }

  const folders = plan.nodes.map(({ dataDir }) => dataDir).filter((folder) => existsSync(folder));
  const said: string[] = [];
  const logIsGone = record?.memory === true;
  if (folders.length > 0 && options.memory && !options.fresh && !logIsGone) {
    return {
      kind: 'refused',
      reason: `${folders.join(', ')}: a log is stored here on disk. --memory would start without it: add --fresh to remove it, or choose another folder with --data`,
    };
  }
  if (folders.length > 0 && !options.fresh && record !== undefined && record.ids.join() !== ids.join()) {
    return {
      kind: 'refused',
      reason: `${options.dataDir} holds a cluster of nodes ${record.ids.join(', ')}, which does not match these options. Start it with --nodes ${record.ids.length}, add --fresh to remove it, or choose another folder with --data`,
    };
  }
  const emptyLog = options.dataDir === plan.launcher.defaults.dataDir && emptyLogWarning(options.dataDir, ids);
  if (emptyLog && !options.fresh && !options.memory) {
    return {
      kind: 'refused',
      reason: `${emptyLog}. To go on with that, start the cluster with its old --port. To begin a new log, choose another folder with --data`,
    };
  }
  const isNew = !existsSync(options.dataDir); // The archive may be inside it.
  const { archiveDir } = options;
  const archiveRefusal = archiveDir === null ? undefined : makeArchiveFolder(archiveDir, plan);
  if (archiveRefusal !== undefined) return { kind: 'refused', reason: archiveRefusal };
  if (options.fresh && archiveDir !== null && readdirSync(archiveDir).length > 0) {
    return {
      kind: 'refused',
      reason: `--fresh would begin a new log beside the archived one: delete ${archiveDir}, or choose another folder with --archive`,
    };
  }
  if (options.fresh || logIsGone) {
    const refusal = removeFolders(folders);
    if (refusal !== undefined) return { kind: 'refused', reason: refusal };
    if (folders.length > 0) {
      const why = options.fresh ? '' : ': the log was in memory only and is gone, so the cluster starts afresh';
      said.push(`removed ${folders.join(', ')}${why}`);
    } else if (options.fresh) said.push('nothing to remove');
  }

  mkdirSync(dirname(plan.secretFile), { recursive: true, mode: privateFolder });
  // Only in a directory that we created. In an existing one, git would ignore the user's own files too.
  if (isNew && plan.launcher.ignoredByGit) writeFileSync(join(options.dataDir, '.gitignore'), '*\n');
  if (!existsSync(plan.secretFile)) {
    writeFileSync(plan.secretFile, `${randomBytes(32).toString('base64url')}\n`, { mode: privateFile, flag: 'wx' });
  }
  const next: ClusterRecord = { version: 1, ids, memory: options.memory };
  writeFileSync(plan.recordFile, `${JSON.stringify(next)}\n`);
  return { kind: 'ready', said };
}

/** Returns the reason if the folder cannot be used. */
function makeArchiveFolder(folder: string, plan: Plan): string | undefined {
  const owner = plan.nodes.find(({ dataDir }) => (resolve(folder) + sep).startsWith(resolve(dataDir) + sep));
  if (owner) return `--archive: ${folder} is in the data folder of node ${owner.id}. Choose another folder`;
  try {
    makeFolder(folder);
    return undefined;
  } catch (error) {
    return `--archive: ${explainDiskError(error as NodeJS.ErrnoException, folder)}`;
  }
}

/** Checks all directories for foreign files before it removes the first one. */
function removeFolders(folders: readonly string[]): string | undefined {
  for (const folder of folders) {
    const strangers = foreignFilesIn(folder) ?? [];
    if (strangers.length > 0) {
      return `${folder} holds ${strangers.slice(0, 3).join(', ')}, which no node created, so nothing was removed. Move it away, or choose another folder with --data`;
    }
  }
  for (const folder of folders) rmSync(folder, { recursive: true });
  return undefined;
}

function recordIn(path: string): ClusterRecord | undefined {
  try {
    const parsed: unknown = JSON.parse(readFileSync(path, 'utf8'));
    return typeof parsed === 'object' && parsed !== null && 'ids' in parsed && Array.isArray(parsed.ids)
      ? (parsed as ClusterRecord)
      : undefined;
  } catch {
    return undefined;
  }
}
