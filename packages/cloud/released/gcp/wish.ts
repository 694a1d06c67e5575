export {
  type DesiredInstance as Wish,
  type InstancePlace as WishPlace,
  imagePath,
  desiredInstanceOf as wishOf,
} from "../../src/gcp/desired-instance.ts";
