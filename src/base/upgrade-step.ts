/** The advice in every error about a process of another wire version. */
export const UPGRADE_STEP = "to upgrade, take a backup, stop all processes, and start them with the new release";
