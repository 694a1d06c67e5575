import { expect, it } from "vitest";
import { parseCompactTime } from "./day-text.ts";

it.for(["2027-01-01T00:00:00.000Z", "2028-03-01T05:42:20.123Z", "2100-12-31T23:59:59.999Z"])(
  "reads the compact form of %s",
  (time) => {
    expect(parseCompactTime(time.replaceAll(/[-:]/g, ""))).toBe(Date.parse(time));
  },
);
