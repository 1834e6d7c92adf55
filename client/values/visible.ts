/** Escapes control characters, so a message cannot move the terminal's cursor or look like two lines. JSON stays valid. */
export const visible = (text: string, isJson = false): string =>
  text.replace(/[^\P{Cc}\t]/gu, (control) => {
    const hex = control.charCodeAt(0).toString(16).padStart(2, '0');
    return isJson ? `\\u00${hex}` : `\\x${hex}`;
  });
