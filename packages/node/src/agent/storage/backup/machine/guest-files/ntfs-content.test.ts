import { expect, it } from "vitest";
import { findNtfsObstacle } from "./ntfs-content.ts";

/** The lines are those of istat 4.11. */
const reparsePoint = "Type: $REPARSE_POINT (192-4)   Name: N/A   Resident   size: 8";

it.for([
  ["Archive", "", "", null],
  ["Archive, Encrypted", "", "", "encrypted (EFS)"],
  ["Archive", "Type: $LOGGED_UTILITY_STREAM (256-4)   Name: $EFS   Resident   size: 8", "", "encrypted (EFS)"],
  ["Archive, Offline", "", "", "stored elsewhere"],
  ["Archive, Reparse Point", reparsePoint, "\x1a\x60\0\x90", "managed by a cloud service"],
  ["Archive, Reparse Point", reparsePoint, "\x99\0\0\x80", "a reparse point"],
] as const)("an NTFS file with the flags %s and the attribute '%s'", async ([flags, attribute, tag, obstacle]) => {
  const ask = ([program]: readonly string[]) =>
    Promise.resolve(program === "istat" ? [`Flags: ${flags}`, "Flags: Archive", attribute] : [tag]);
  expect(await findNtfsObstacle(ask, "64", false)).toBe(obstacle);
});
