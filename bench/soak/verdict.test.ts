import { expect, it } from "vitest";
import { compareHalves, isExcessive, type Sample } from "./verdict.ts";

const findGrown = (sampleAt: (round: number) => Sample): readonly string[] =>
  compareHalves(Array.from({ length: 200 }, (_, round) => sampleAt(round)))
    .filter(isExcessive)
    .map(({ measure }) => measure);

it("finds slow leaks, and a folder that appears late", () => {
  const grown = findGrown((round) => ({
    heap: 40_000 + 30 * round,
    "open files": round / 10,
    ...(round > 150 && { "data/new": 900 }),
  }));
  expect(grown).toEqual(["heap", "open files", "data/new"]);
});

it("excuses warming up, a busy moment and what retention keeps", () => {
  const grown = findGrown((round) => ({
    heap: 500 * Math.min(round, 60),
    "open files": round === 199 ? 90 : 30,
    "data/log": 100 * round,
    "data/telemetry": 20 * round,
    "log entries": 2_000 + ((60 * round) % 300),
    backups: 4,
    "minutes of the oldest removed log": Math.min(round, 10),
  }));
  expect(grown).toEqual([]);
});

it("finds histories that retention does not cut", () => {
  const grown = findGrown((round) => ({ "log entries": 60 * round, "data/logs": 24 * round, "data/backup.git": 8 * round }));
  expect(grown).toEqual(["log entries", "data/logs", "data/backup.git"]);
});

it("finds backups and logs that outlast their retention, although their folders have hardly grown", () => {
  const grown = findGrown((round) => ({
    "data/backup.git": round,
    "data/logs": round,
    backups: 20,
    "minutes of the oldest removed log": 20,
  }));
  expect(grown).toEqual(["backups", "minutes of the oldest removed log"]);
});
