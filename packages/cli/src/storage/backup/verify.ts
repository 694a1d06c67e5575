import { checkedVolume, runJob, withBackups } from "./api.ts";

/** `aether volume backup verify ID`. */
export const run = withBackups(async (session) => {
  const id = checkedVolume(session.call.arg("volume"));
  await runJob(
    session,
    id,
    { kind: "verify" },
    ({ node }) => `${node} has read the whole repository of ${id}, and found no error`,
  );
});
