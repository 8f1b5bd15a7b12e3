/** The key under which an actor system has its _owner_, to which its guards pass steps and errors. */
export const OWNER = Symbol("owner");
