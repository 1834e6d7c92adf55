/** Formats commands for the user's shell. */

/** Quotes an argument if it needs quoting. */
export function quoted(text: string, platform: NodeJS.Platform = process.platform): string {
  if (/^[\w.,=/-]+$/.test(text)) return text;
  // Only double quotes work in both Windows shells, and a backslash before the closing quote would escape it.
  if (platform === 'win32') return /^[\w.,=/:\\-]+$/.test(text) ? text : `"${text.replace(/\\+$/, '$&$&')}"`;
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** In PowerShell, `curl` is an alias for a different command. */
export const curl = process.platform === 'win32' ? 'curl.exe' : 'curl';
