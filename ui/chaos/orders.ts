/** The API path for each kind of fault injection request. Pure. */
export const paths = {
  kill: '/kill',
  pause: '/chaos/pause',
  cut: '/chaos/cut',
  revive: '/chaos/revive',
  heal: '/chaos/heal',
} as const;
