// Sign-in by password or single sign-on, also over the current page when a session expires.
export { SignInGate } from "./SignInGate";
export { signOut } from "./server";
