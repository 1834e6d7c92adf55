/** The style sheet for everything but the first view. The browser does not fetch it until it is enabled. */
let style: Promise<unknown> | undefined;
export function styled(): Promise<unknown> {
  style ??= new Promise((done, fail) => {
    const link = document.querySelector<HTMLLinkElement>('#pages-style');
    if (link === null) return done(null);
    link.onload = done;
    link.onerror = fail;
    link.disabled = false;
  });
  return style;
}
