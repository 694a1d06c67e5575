import type { Condition } from "../../kernel/condition.ts";
import { dayText } from "../../kernel/text/day-text.ts";
import { dayMs } from "../../kernel/person.ts";
import type { OperatorRow } from "./state.ts";

const noticeMs = (renews: boolean): number => (renews ? 7 : 30) * dayMs;

export const accessEnding: Condition<OperatorRow> = {
  name: "access-ending",
  about: "a person's certificate ends within 7 days, or one that does not renew within 30",
  severity: "warning",
  forMs: 3_600_000,
  dueTimes: ({ until, renews }) => [until - noticeMs(renews), until],
  check({ role, until, renews, revoked }, name, _world, now) {
    if (revoked !== null || until < now || until - now > noticeMs(renews)) return null;
    return {
      summary: `the certificate of ${role} ${name} ends on ${dayText(until)}`,
      next: renews
        ? { when: `any command of ${name} renews it; to see who else is due`, command: "aether operator list" }
        : { when: "it does not renew; add the name again after", command: `aether operator revoke ${name}` },
      needsPerson: true,
    };
  },
};
