// English texts of the sign-in.
export const en = {
  title: "Sign in",
  user: "User name",
  password: "Password",
  submit: "Sign in",
  provider: "Continue with single sign-on",
  or: "or",
  forgot: "Forgot your password? An administrator can reset it.",
  "again.title": "Your session has ended",
  "again.note": "Sign in again to continue. Your work on this page is kept.",
  "again.leave": "Sign out",
  "error.wrong": "The user name or password is wrong.",
  "error.disabled": "This user is disabled. Ask an administrator to enable it.",
  "error.throttled_one": "Too many failed attempts. Try again in {{count}} second.",
  "error.throttled_other": "Too many failed attempts. Try again in {{count}} seconds.",
  "error.cookies":
    "The browser did not keep the sign-in. Allow cookies for this site, and use its https:// address if it has one.",
  "outcome.no_role": "Your account has no role in Tagma. Ask an administrator for access.",
  "outcome.expired": "The single sign-on took too long. Try again.",
  "outcome.unavailable": "The identity provider or the cluster cannot be reached. Try again later.",
  "outcome.rejected":
    "The single sign-on was not accepted. An administrator can find the cause in the server's log.",
};
