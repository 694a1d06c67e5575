export { type DesiredThing as Wish, desiredThingsFault as wishesFault } from "../../src/restoration/desired-thing.ts";
