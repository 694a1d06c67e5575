/** Processes with another wall clock, by Debian's libfaketime; `npm run test:tools` installs it. */
import { existsSync } from "node:fs";

const library = "/usr/$LIB/faketime/libfaketimeMT.so.1";
export const fakeTimeLibrary = ["lib/x86_64-linux-gnu", "lib/aarch64-linux-gnu"]
  .map((folder) => library.replace("$LIB", folder))
  .find(existsSync);
export const canShift = fakeTimeLibrary !== undefined;

/** Environment; add FAKETIME or FAKETIME_TIMESTAMP_FILE. */
export const fakeTime = { LD_PRELOAD: library, FAKETIME_DONT_FAKE_MONOTONIC: "1" };
