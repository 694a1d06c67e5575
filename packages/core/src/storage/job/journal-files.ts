/**
 * An SQLite database is its file and the journals beside it. With a journal of another moment the database is corrupt, and without its own it
 * lacks transactions (sqlite.org/howtocorrupt.html, "Mispairing database files and hot journals").
 */
const sqliteHeader = "SQLite format 3\0";
export const databaseHeaderBytes = sqliteHeader.length;

/** `header`: the file's first bytes, as latin1. The name counts too, because an encrypted or a new database has no header. */
export function listJournalEndings(path: string, header: string): readonly string[] {
  const isDatabase = header.startsWith(sqliteHeader) || /\.(?:db|sqlite)3?$/.test(path);
  return isDatabase ? ["-wal", "-shm", "-journal"] : [];
}
