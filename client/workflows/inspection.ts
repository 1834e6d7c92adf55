/**
 * For the command and the dashboard, which read and repair workflow instances without having their machines. Nothing here loads
 * XState. It is not part of the public API.
 */
export { instanceStreamOf, taskStreamOf } from './dispatch.ts';
export { History } from './history.ts';
export { type Child, causeOf, type Instance, isOver, isTask, keyOf } from './instance.ts';
export { Instances, maxIdBytes, workflowNameError } from './instances.ts';
export { cancelType, isEvent, isSetback, isStart, type Message, retryType, startType } from './messages.ts';
export { reportedStateOf } from './migration/evidence.ts';
export { mismatch } from './mismatch.ts';
export { instanceStatuses, Operator } from './operator.ts';
export { messagesOf } from './reading.ts';
export { type Structure, stateTypes, structureStreamOf } from './structure.ts';
export type { InstanceDescription, InstanceStatus, InstanceSummary, StateValue } from './types.ts';
export { isUnstored, restore } from './values.ts';
