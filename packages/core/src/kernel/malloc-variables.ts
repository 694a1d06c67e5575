/**
 * The variables for glibc's allocator with which members and agents run, see mallopt(3). V8 parses a program in blocks of
 * 32 KiB, twice as many bytes as the source has. In glibc's heap they stay with the process for ever, and as mappings of their own they are
 * given back. The other two variables keep large buffers cheap: free space at the heap's end is reused, and mappings stay few.
 */
export const mallocVariables: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: "32768",
  MALLOC_TRIM_THRESHOLD_: "8388608",
  MALLOC_MMAP_MAX_: "4096",
};

/** The same as lines of a systemd unit. */
export const mallocUnitLines = Object.entries(mallocVariables)
  .map(([name, value]) => `Environment=${name}=${value}`)
  .join("\n");

/** For the unit on hosts and cloud machines, whose own text must stay that of earlier releases. */
export const mallocDropIn = {
  path: "/etc/systemd/system/aetherd.service.d/malloc.conf",
  text: `[Service]\n${mallocUnitLines}\n`,
};
