export * as main from 'distributed-log';
export * as client from 'distributed-log/client';
export * as full from 'distributed-log/client/full';
export * as steps from 'distributed-log/steps';
export * as testing from 'distributed-log/testing';
export * as xstate from 'distributed-log/xstate';
