module.exports = {
  main: require('distributed-log'),
  client: require('distributed-log/client'),
  full: require('distributed-log/client/full'),
  xstate: require('distributed-log/xstate'),
  testing: require('distributed-log/testing'),
};
