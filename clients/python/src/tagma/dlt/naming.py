"""dlt's snake case, except that it keeps letters such as Chinese ones, which Tagma allows."""

import re

from dlt.common.normalizers.naming import snake_case

NAME_BYTES_MAX = 128


class NamingConvention(snake_case.NamingConvention):
    """dlt finds this class by the module's name."""

    def normalize_identifier(self, identifier: str) -> str:
        if identifier.isascii():
            return str(super().normalize_identifier(identifier))
        name = "_".join(re.findall(r"[^\W_]+", identifier.lower()))
        return name if name[:1].isalpha() else f"_{name}"
