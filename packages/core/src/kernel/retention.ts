/** A restore keeps the data that it replaces for this long. The rules of storage, the repair of the log's time and agents all need it. */
export const replacedKeptMs = 86_400_000;
