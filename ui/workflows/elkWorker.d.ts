/** The build turns this import into the URL of a copy of the file (scripts/build/dashboard.ts). */
declare module 'elkjs/lib/elk-worker.min.js' {
  const url: string;
  // biome-ignore lint/style/noDefaultExport: esbuild exports the URL of a file in this way.
  export default url;
}
