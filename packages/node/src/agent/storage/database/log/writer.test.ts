import { formatPieceName } from "@aether/core/internal/storage/database/pieces";
import { describe, expect, it } from "vitest";
import type { LogChanges } from "../engine.ts";
import { chooseRetainedBytesMax } from "./bound.ts";
import { DamagedPiece, type LogStore, type StoredPiece } from "./store.ts";
import { LogWriter, pieceBytesMax } from "./writer.ts";

const MiB = 2 ** 20;

/** It keeps what is said of each piece, and none of its bytes. */
class NotingStore implements Pick<LogStore, "list" | "readCursor" | "put"> {
  readonly pieces: (StoredPiece & Pick<LogChanges, "cursor" | "ranges">)[] = [];
  piecesMax = Infinity;

  list = async () => this.pieces;
  readCursor = async ({ id }: StoredPiece) => this.pieces.find((piece) => piece.id === id)!.cursor;
  put: LogStore["put"] = async (piece, content) => {
    if (this.pieces.length === this.piecesMax) throw new Error("the store is full");
    this.pieces.push({ ...piece, ...content, name: formatPieceName(piece), bytes: 0 });
  };
}

const changesAt = (at: number, bytes: number, kind: "begins" | "continues" = "continues"): LogChanges => ({
  link: { kind },
  ranges: [{ name: "0001", path: "/0001", from: 0, to: bytes }],
  cursor: `after ${at}`,
  at,
});

async function storeWithBase() {
  const store = new NotingStore();
  await (await LogWriter.open(store, [])).append(changesAt(1_000, 1, "begins"));
  const bases = [{ logAfter: store.pieces[0]!.id, endedAt: 1_500 }];
  const writer = await LogWriter.open(store, bases);
  expect([writer.isRestorable, writer.spans]).toEqual([true, []]);
  await writer.append(changesAt(2_000, 1));
  return { store, writer, bases };
}

describe("a backlog", () => {
  it("goes in pieces of a bounded size, which hold each byte once", async () => {
    const { store, writer } = await storeWithBase();
    await writer.append(changesAt(9_000, 2 * pieceBytesMax + 5));
    const bounds = store.pieces.slice(2).map(({ ranges }) => ranges.map(({ from, to }) => [from, to]));
    expect(bounds).toEqual([
      [[0, pieceBytesMax]],
      [[pieceBytesMax, 2 * pieceBytesMax]],
      [[2 * pieceBytesMax, 2 * pieceBytesMax + 5]],
    ]);
    expect([writer.cursor, writer.spans]).toEqual(["after 9000", [{ from: 1_500, until: 9_000 }]]);
  });

  it("that is cut short promises nothing, also to the next agent", async () => {
    const { store, writer, bases } = await storeWithBase();
    store.piecesMax = 4;
    await expect(writer.append(changesAt(9_000, 3 * pieceBytesMax))).rejects.toThrow("full");
    const next = await LogWriter.open(store, bases);
    expect([next.cursor, next.spans]).toEqual(["after 2000", [{ from: 1_500, until: 2_000 }]]);
  });
});

it("a log that begins again is not restorable, and keeps its earlier span", async () => {
  const { writer } = await storeWithBase();
  await writer.append(changesAt(9_000, 1, "begins"));
  expect([writer.isRestorable, writer.spans]).toEqual([false, [{ from: 1_500, until: 2_000 }]]);
});

it("nothing continues a damaged piece", async () => {
  const { store, bases } = await storeWithBase();
  store.readCursor = () => Promise.reject(new DamagedPiece("it is cut short"));
  expect((await LogWriter.open(store, bases)).cursor).toBeNull();
});

it("the kept log takes at most half of the free room, and a quarter of a volume's size", () => {
  const boundOf = (freeMiB: number, sizeMiB: number): number => chooseRetainedBytesMax(freeMiB * MiB, sizeMiB * MiB) / MiB;
  expect([boundOf(3_000, 0), boundOf(50_000, 1_024), boundOf(300, 1_024), boundOf(0, 0)]).toEqual([1_024, 256, 128, 32]);
});
