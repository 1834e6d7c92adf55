/** The modes of all new folders and files that hold a log's data, so that no other user of the machine can read them. */
export const privateFolder = 0o700;
export const privateFile = 0o600;
