import { openStore } from "./store-backend.js";
import { testFeatures } from "./suite.js";

testFeatures(openStore);
