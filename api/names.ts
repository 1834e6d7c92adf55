/** The rule for the names of consumer groups and of tokens. Pure. */

export const maxNameBytes = 64;
export const namePattern = /^[A-Za-z0-9][\w.@-]{0,63}$/;
export const nameAccepted = '1 to 64 characters from A-Z a-z 0-9 . _ @ -, starting with a letter or digit';
