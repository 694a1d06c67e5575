/** The releases that fixtures/releases holds. */
import { join } from "node:path";

export interface ReleaseFixture {
  readonly version: string;
  readonly commit: string;
  readonly featureLevel: number;
  /** Of the first member of its recorded cluster. */
  readonly basePort: number;
}

export const firstFixture: ReleaseFixture = { version: "0.1.0", commit: "6fca4e5", featureLevel: 1, basePort: 19_431 };
const secondFixture: ReleaseFixture = { version: "0.2.0", commit: "5543d70", featureLevel: 2, basePort: 19_441 };
const thirdFixture: ReleaseFixture = { version: "0.3.0", commit: "83724f1", featureLevel: 3, basePort: 19_451 };
export const fourthFixture: ReleaseFixture = { version: "0.4.0", commit: "e76f995", featureLevel: 4, basePort: 19_461 };
export const fifthFixture: ReleaseFixture = { version: "0.5.0", commit: "8eb0704", featureLevel: 5, basePort: 19_471 };
export const sixthFixture: ReleaseFixture = { version: "0.6.0", commit: "9414806", featureLevel: 6, basePort: 19_481 };
export const seventhFixture: ReleaseFixture = { version: "0.7.0", commit: "b16d00e", featureLevel: 7, basePort: 19_491 };
export const previousFixture: ReleaseFixture = { version: "0.8.0", commit: "711b12f", featureLevel: 8, basePort: 19_501 };
export const releaseFixtures = [
  firstFixture,
  secondFixture,
  thirdFixture,
  fourthFixture,
  fifthFixture,
  sixthFixture,
  seventhFixture,
  previousFixture,
];

export const folderOf = ({ commit }: ReleaseFixture): string =>
  join(import.meta.dirname, "../../../../fixtures/releases", commit);
