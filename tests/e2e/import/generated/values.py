"""How one shop writes its cell values: identifiers, statuses, amounts, times and names."""

from datetime import datetime
from decimal import Decimal
from random import Random
from typing import Literal

from history import History, Order, Product, State
from layout import Layout, chance

Language = Literal["en", "zh"]
STATES: tuple[State, ...] = ("counted", "partly_refunded", "pending", "cancelled", "refunded")

# Each entry has the words for STATES, separated by `;`. Without a word of its own, a partly
# refunded order has a counted one.
STATUSES = {
    "en": [
        "paid;partially_refunded;pending;voided;refunded",  # Shopify
        "completed|processing;;pending|on-hold;cancelled|failed;refunded",  # WooCommerce
        "wc-completed|wc-processing;;wc-pending;wc-cancelled;wc-refunded",
        "complete|processing;;pending_payment;canceled;refunded",
        "Completed|Shipped;Partially Refunded;Awaiting Payment;Cancelled;Refunded",
        "Delivered|Shipped|Paid;;Unpaid;Cancelled;Returned",
        "PAID;;UNPAID;VOID;REFUNDED",
        "Completed;;Pending;Canceled;Refunded",
        "Paid|Shipped;;Pending;Cancelled;Refunded",
        "Invoiced|Collected;;Quote;Written Off;Credited",  # An ERP's own words
    ],
    "zh": [
        "交易成功|卖家已发货，等待买家确认|买家已付款，等待卖家发货;;等待买家付款;交易关闭;退款成功",  # noqa: RUF001
        "交易完成|已发货|待发货;;待付款;交易关闭;已退款",  # 有赞
        "已完成|已发货|待发货;;待支付;已关闭;已退款",  # 抖店
        "完成|等待确认收货;;等待付款;已取消;已退款",
        "已支付;部分退款;未支付;已取消;全额退款",
        "已签收|已发货|已付款;;未付款;已取消;已退货",
        "已结账;;未结账;已作废;已退单",
        "已完成;;待付款;已取消;已退款",
        "交易成功;;待付款;交易关闭;退款成功",
        "已过账|已自提;;草稿;已红冲;已退讫",  # An ERP's own words
    ],
}
STATUS_CODES = ["1;;0;2;3", "3|2|1;;0;4;5", "40|30|20;;10;0;50", "2;;1;9;8", "1|2;;0;-1;-2"]

WORDS = {
    "family": (
        "Smith|Jones|Brown|Patel|Garcia|Miller|Wilson|Nguyen|Clark|Lewis|Young|Khan",
        "王|李|张|刘|陈|杨|黄|赵|周|吴|徐|孙",
    ),
    "given": (
        "Anna|Ben|Carla|David|Emma|Frank|Grace|Henry|Iris|Jack|Kate|Liam|Maya|Noah",
        "伟|芳|秀英|敏|静|建国|丽娜|强|磊|婷婷|子涵|欣怡|浩然|雨桐",
    ),
    "product": (
        "Mug|Teapot|Towel|Candle|Lamp|Scarf|Kettle|Bowl",
        "杯子|茶壶|毛巾|香薰|台灯|围巾|水壶|餐碗",
    ),
    "variant": ("Classic |Deluxe |Travel ", "经典款|豪华款|便携款"),
    "category": ("Kitchen|Tea|Home|Gifts", "厨房|茶具|家居|礼品"),
    "store": ("High Street|Riverside|Airport", "中山路店|万达店|机场店"),
    "payment": ("Card|Cash|PayPal", "微信支付|支付宝|现金"),
    "level": ("Standard|Silver|Gold", "普通会员|银卡|金卡"),
    "city": ("Boston|Denver|Austin|Seattle|Chicago", "上海|杭州|成都|深圳|北京"),
    "reason": ("Damaged|Wrong size|Changed mind", "质量问题|尺码不合适|七天无理由"),
    "sale_type": ("Sale|Return", "销售|退货"),
    "company": (" Trading Ltd| Supplies Inc", "氏商贸有限公司|记实业有限公司"),
}
NICKNAMES = ["tea_fan", "sunny", "momo", "tb", "lucky", "blue.sky", "kiki", "leo"]


class Values:
    """The notation of one shop in one language."""

    def __init__(self, rng: Random, layout: Layout, history: History, language: Language) -> None:
        self.language = language
        self.layout = layout
        self.integer_ids = chance(rng, 35)
        self.first_id = rng.choice([1, 101, 10001, 8800001])
        self.id_prefix = rng.choice(["C", "M", "VIP", "CUST-"])
        self.trims_zeros = layout.amounts.unit == "whole" or chance(rng, 20)
        self.omits_zero = chance(rng, 20)
        self.time_format = rng.choice(
            ["%Y-%m-%d %H:%M:%S"] * 4 + ["%Y-%m-%dT%H:%M:%SZ", "%Y/%m/%d %H:%M", "%Y-%m-%d"]
        )
        words = ("Yes", "No") if language == "en" else ("是", "否")
        self.yes, self.no = rng.choice(
            [("1", "0"), ("1", "0"), ("true", "false"), ("Y", "N"), words, words]
        )
        text, code = rng.choice(STATUSES[language]), rng.choice(STATUS_CODES)
        groups = (code if layout.status == "code" else text).split(";")
        self.statuses = {
            state: (group or groups[0]).split("|")
            for state, group in zip(STATES, groups, strict=True)
        }
        # One number per customer, from which the name and contact details derive.
        self.serials = rng.sample(range(500), history.customers)

    def word(self, kind: str, index: int) -> str:
        words = WORDS[kind][self.language == "zh"].split("|")
        return words[index % len(words)]

    def money(self, cents: int) -> str:
        if self.layout.amounts.cents:
            return str(cents)
        text = str(Decimal(cents).scaleb(-2))
        return text.rstrip("0").rstrip(".") if self.trims_zeros else text

    def optional_money(self, cents: int) -> str:
        return "" if cents == 0 and self.omits_zero else self.money(cents)

    def discount(self, cents: int, percent_off: int) -> str:
        return {
            "amount": self.optional_money(cents),
            "fraction": f"{percent_off / 100:g}",
            "percent": str(percent_off),
            "multiplier": f"{(100 - percent_off) / 100:g}",
        }[self.layout.amounts.discount]

    def time(self, time: datetime) -> str:
        return time.strftime(self.time_format)

    def flag(self, value: bool) -> str:
        return self.yes if value else self.no

    def status(self, order: Order) -> str:
        # With a flag, the status does not show the cancellation.
        hidden = self.layout.flag and order.state == "cancelled"
        words = self.statuses["counted" if hidden else order.state]
        return words[0] if order.time.second < 36 else words[order.time.second % len(words)]

    def name(self, serial: int) -> str:
        """A person's name, which two people may share."""
        family, given = self.word("family", serial), self.word("given", serial // 12)
        return f"{given} {family}" if self.language == "en" else family + given

    def phone(self, serial: int) -> str:
        """A phone number that differs for each serial below 600."""
        if self.language == "zh":
            return f"{(138, 139, 150, 186)[serial % 4]}{20481357 + serial * 104729}"
        return f"+1{(212, 312, 415, 617, 206, 303)[serial // 100]}55501{serial % 100:02}"

    def guest(self) -> str:
        if self.layout.guests != "placeholder":
            return ""
        if self.integer_ids:
            return "0"
        return "散客" if self.language == "zh" else "Walk-in"

    def customer(self, index: int | None, identifier: str = "") -> str:
        """One of a customer's identifiers; by default, the one that the orders use."""
        if index is None:
            return self.guest()
        serial = self.serials[index]
        nickname = f"{NICKNAMES[serial % len(NICKNAMES)]}{serial * 7 + 11}"
        number = self.first_id + index
        return {
            "customer_number": str(number) if self.integer_ids else f"{self.id_prefix}{number:05}",
            "email": f"{nickname}@example.{('com', 'net', 'org')[serial % 3]}",
            "phone": self.phone(serial),
            "account": nickname,
        }[identifier or self.layout.identifier]

    def customer_name(self, index: int | None) -> str:
        return "" if index is None else self.name(self.serials[index])

    def sku(self, product: Product) -> str:
        return str(product.index + 1) if self.integer_ids else f"SKU-{1001 + product.index}"

    def product(self, product: Product) -> str:
        return self.word("variant", product.index // 8) + self.word("product", product.index)

    def staff(self, index: int) -> str:
        return str(index + 1) if self.integer_ids else f"E{index + 1:03}"
