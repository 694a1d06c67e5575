import { userInfo } from "node:os";

/** For an agent that a test starts by hand. Under root its processes would get users of their own, which cannot enter the test's folders. */
export const asTestUser = { AETHER_WORKLOAD_USER: userInfo().username };
