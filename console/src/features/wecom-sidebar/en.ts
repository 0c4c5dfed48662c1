// The English texts of the WeCom sidebar.
export const en = {
  title: "Customer profile",
  retry: "Try again",
  outside: "Open this page from a customer’s chat in WeCom",
  "outcome.ok": "The sign-in could not be kept. Allow cookies, and try again.",
  "outcome.off": "The sidebar is not set up. Contact your admin.",
  "outcome.no_user":
    "You have no access. Ask your admin to link a staff user to your WeCom account.",
  "outcome.rejected": "WeCom did not confirm that you are an employee",
  "outcome.unavailable": "Signing in is not possible right now",
  noChat: "WeCom did not name a customer",
  "noChat.note": "Open the sidebar in a chat with one customer. WeCom reported: {{problem}}",
  unknown: "No profile for this customer",
  "unknown.note": "The customer has not been imported yet, or is not among those you may see.",
  tasks: "Tasks",
  recommendations: "Recommendations",
  orders: "Recent orders",
  "orders.none": "No orders yet",
  full: "Full profile",
  "setup.app": "App",
  "setup.intro":
    "Staff see a customer’s profile beside the chat in WeCom, within their own data scope.",
  "setup.channel": "Channel",
  "setup.channel.note":
    "A channel for WeCom messages to staff. Its app shows the sidebar and signs staff in.",
  "setup.channel.none": "First create a channel for WeCom messages to staff",
  "setup.identifier": "Identifier type of external_userid",
  "setup.verification": "Domain verification",
  "setup.verification.note":
    "The content of the file WW_verify_….txt that WeCom offers. Tagma serves it even if the test fails, so you can set the trusted domain first, then the trusted IPs, and test again.",
  "setup.linkedOnly": "Sign in only users with a linked WeCom account",
  "setup.byName":
    "An employee can sign in as an unlinked staff user who happens to have their account as name. Link your users, then turn this on.",
  "setup.save": "Test and save",
  "setup.off": "Turn off",
  "setup.saved": "The connection works, and the sidebar is on",
  "setup.suspended":
    "The channel was changed or deleted, so staff cannot sign in. Check it, and save again.",
  "setup.domain": "The app’s trusted domain is not {{host}} yet. Set it in WeCom.",
  steps: "Next steps",
  "steps.domain":
    "In the app’s web authorization and JS-SDK settings, set the trusted domain to {{host}}.",
  "steps.page": "Add the page {{url}} to the app’s chat toolbar.",
  "steps.users":
    "For each consultant, create a staff user with their store as data scope, and enter their WeCom account.",
};
