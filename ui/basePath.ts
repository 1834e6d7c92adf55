/** Tests that run in Node have no `location`. */
export const { location } = globalThis as {
  readonly location?: { readonly origin: string; readonly pathname: string };
};

/** The path prefix under which a proxy serves this node, such as `/log`, or the empty string. It ends where `/dashboard` begins. */
export const basePath = location?.pathname.replace(/\/dashboard\/?$/, '') ?? '';
