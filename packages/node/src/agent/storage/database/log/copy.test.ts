import { expect, it, vi } from "vitest";
import { formatPieceName, makePiece, type Piece } from "@aether/core/internal/storage/database/pieces";
import type { Engine, LogMark, LogRest, Server } from "../engine.ts";
import { mariadb } from "../mariadb/engine.ts";
import { LogCopy } from "./copy.ts";
import type { LogStore } from "./store.ts";

it("stores the marks of a server's last seconds with the rest of its log, and one of its end", async () => {
  const first = makePiece(undefined, { at: 1_000, link: { kind: "begins" } }, "00000000");
  const stored: LogMark[] = [];
  const store: Pick<LogStore, "list" | "readCursor" | "put"> = {
    list: async () => [{ ...first, name: formatPieceName(first), bytes: 0 }],
    readCursor: async () => "log 1",
    put: async (_piece, { marks = [] }) => void stored.push(...marks),
  };
  let end = "log 2";
  const engine: Engine = {
    ...mariadb,
    markLog: async () => ({ end, writtenAt: 2_000, seenAt: 2_000 }),
    readLogFiles: async () => ({ link: { kind: "continues" }, ranges: [], cursor: end, at: 3_000 }),
  };
  const copy = new LogCopy({ location: "/backups", bases: [], openStore: async () => store as LogStore });
  await copy.open();
  await copy.mark(engine, "/data");
  end = "log 3";
  await copy.copyFiles(engine, "/data", 3_000);
  expect(stored.map((mark) => mark.end)).toEqual(["log 2", "log 3"]);
});

it("adds nothing from the files of a log that the server had left, as for one of another name", async () => {
  const first = makePiece(undefined, { at: 1_000, link: { kind: "begins" } }, "00000000");
  const stored: Piece[] = [];
  const store: Pick<LogStore, "list" | "readCursor" | "put"> = {
    list: async () => [{ ...first, name: formatPieceName(first), bytes: 0 }],
    readCursor: async () => "former 1",
    put: async (piece) => void stored.push(piece),
  };
  const engine: Engine = {
    ...mariadb,
    markLog: async () => null,
    readLog: async () => ({ link: { kind: "begins" }, ranges: [], cursor: "present 1", at: 2_000 }),
    releaseLog: async () => undefined,
    readLogFiles: async (_folder, cursor) => ({ link: { kind: "continues" }, ranges: [], cursor, at: 3_000 }),
  };
  const server = { signal: new AbortController().signal } as Server;
  const copy = new LogCopy({ location: "/backups", bases: [], openStore: async () => store as LogStore });
  await copy.run(engine, server, async () => 2 ** 30, null);
  await copy.copyFiles(engine, "/data", 3_000);
  expect(stored).toEqual([]);
});

/** A log whose only piece is of the first second, and whose files have nothing more at the twentieth. */
function idleFiles(wasBroken: boolean, found: Partial<LogRest> = {}) {
  const first = makePiece(undefined, { at: 1_000, link: { kind: "begins" } }, "00000000");
  const pieces = [first];
  const store: Pick<LogStore, "list" | "readCursor" | "put"> = {
    list: async () => pieces.map((piece) => ({ ...piece, name: formatPieceName(piece), bytes: 0 })),
    readCursor: async () => "log 1",
    put: async (piece) => void pieces.push(piece),
  };
  const readLogFiles = vi.fn<NonNullable<Engine["readLogFiles"]>>(async (_folder, cursor) => ({
    link: { kind: "continues" },
    ranges: [],
    cursor,
    at: 20_000,
    ...found,
  }));
  const engine: Engine = { ...mariadb, markLog: async () => null, readLogFiles };
  const copy = new LogCopy({ location: "/backups", bases: [], openStore: async () => store as LogStore }, wasBroken);
  return { pieces, readLogFiles, copyFiles: (dueAt: number) => copy.copyFiles(engine, "/data", dueAt) };
}

it("claims no more idle time than is due, because a standby may have taken over since", async () => {
  const { pieces, copyFiles } = idleFiles(false);
  await copyFiles(3_000);
  await copyFiles(3_000);
  expect(pieces.map(({ at }) => at)).toEqual([1_000, 3_000]);
});

it("adds nothing from the files of a log that was broken before the agent started", async () => {
  const { pieces, copyFiles } = idleFiles(true);
  await copyFiles(3_000);
  expect(pieces).toHaveLength(1);
});

it("reads the files once for a piece, and follows a piece that another node has stored meanwhile", async () => {
  const { pieces, readLogFiles, copyFiles } = idleFiles(false);
  await copyFiles(3_000);
  expect(readLogFiles).toHaveBeenCalledOnce();
  pieces.push(makePiece(pieces.at(-1), { at: 9_000, link: { kind: "continues" } }, "11111111"));
  await copyFiles(5_000);
  expect(pieces.map(({ at }) => at)).toEqual([1_000, 3_000, 9_000]);
});

it("claims no idle time from damaged files", async () => {
  const { pieces, copyFiles } = idleFiles(false, { damagedAt: "log 1" });
  await copyFiles(3_000);
  expect(pieces).toHaveLength(1);
});

it("dates the rows before a damage after the last piece, although they have begun before it", async () => {
  const ranges = [{ name: "log", path: "/data/log", from: 1, to: 2 }];
  const { pieces, copyFiles } = idleFiles(false, { ranges, at: 0, damagedAt: "log 2" });
  await copyFiles(3_000);
  expect(pieces.map(({ at }) => at)).toEqual([1_000, 1_001]);
});
