import { expect, it } from "vitest";
import { Site } from "./testing/site.ts";

const service = (_: unknown, at: number): string => `[[services]]\nname = "web-${at}"\ncommand = ["serve"]\n`;
const blueprint = (count: number): string => `name = "shop"\n${Array.from({ length: count }, service).join("")}`;

it("an application of 64 services is released in one entry", () => {
  const site = new Site();
  expect(site.refusal(site.command(blueprint(64)))).toBe("accepted");
});
