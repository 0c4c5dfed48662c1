# The lints that `cargo xtask proto` runs if Node.js is installed. proto/tests/contract checks the
# same rules, and breaking changes, in every test run.
version: v2
lint:
  use:
    - STANDARD
    - COMMENT_ENUM
    - COMMENT_ENUM_VALUE
    - COMMENT_FIELD
    - COMMENT_ONEOF
    - COMMENT_RPC
    - COMMENT_SERVICE
  ignore_only:
    # Without prefixes, the option of an RPC fits on one line.
    ENUM_VALUE_PREFIX: [tagma/api/v1/rule.proto]
