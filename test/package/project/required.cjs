module.exports = {
  main: require('distributed-log'),
  client: require('distributed-log/client'),
  full: require('distributed-log/client/full'),
  xstate: require('distributed-log/xstate'),
  steps: require('distributed-log/steps'),
  testing: require('distributed-log/testing'),
};
