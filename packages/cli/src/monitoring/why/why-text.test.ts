import type { Link, Why } from "@aether/core/internal/monitoring/why/shapes";
import { expect, it } from "vitest";
import { formatWhy } from "./why-text.ts";

const link = (relation: Link["relation"], text: string): Link => ({
  relation,
  text,
  thing: "service/web",
  at: null,
  index: null,
});

const answer: Why = {
  index: 1,
  subject: "service/web",
  cause: "change",
  chain: [link("symptom", "shop/web is down"), link("because", "shop/db is stopped")],
  coincidences: [link("coincidence", "the cluster's file was applied")],
  lastLines: null,
  undo: null,
  next: null,
  others: [],
  readFrom: null,
};

it("lists coincidences only while the cause is not proven", () => {
  const textOf = (certainty: "proven" | "likely") => formatWhy({ ...answer, certainty }, (_, text) => text).join("\n");
  expect(textOf("likely")).toContain("the cluster's file was applied");
  expect(textOf("proven")).not.toContain("the cluster's file was applied");
});
