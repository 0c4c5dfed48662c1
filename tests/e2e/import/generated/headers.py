"""The usual headers and file names of shop exports, as English and Chinese synonyms."""

# Each entry is (English, Chinese), with `|` between synonyms.
HEADERS = {
    # Orders
    "order": (
        "Order ID|Order Number|Order No|Invoice No|Transaction ID|Order Ref|Sale ID|Receipt No",
        "订单号|订单编号|主订单编号|单号|单据编号|销售单号|交易单号|流水号",
    ),
    "receipt": (
        "Receipt No|Receipt Number|Ticket No|Bill No|Check Number",
        "小票号|流水号|单号|收银单号",
    ),
    "original": (
        "Original Order|Original Receipt No|Original Order ID|Return Of",
        "原单号|原订单号|原销售单号|关联单号",
    ),
    "sale_type": ("Type|Transaction Type|Document Type", "类型|单据类型|交易类型"),
    "time": (
        "Order Date|Created At|Date|Order Time|Placed At|Invoice Date|Transaction Date|Sold At",
        "下单时间|订单创建时间|订单提交时间|交易时间|销售日期|日期|单据日期|创建时间",
    ),
    "status": (
        "Status|Order Status|Financial Status|State",
        "订单状态|状态|交易状态|单据状态",
    ),
    "is_cancelled": (
        "Is Cancelled|Cancelled|Canceled|Voided|Is Void",
        "是否取消|是否作废|作废标志|已取消",
    ),
    "is_deleted": ("Is Deleted|Deleted|Del Flag", "是否删除|删除标记|已删除"),
    "is_paid": ("Is Paid|Paid|Payment Received", "是否支付|是否付款|已付款"),
    "store": ("Store|Location|Branch|Outlet|Shop", "门店|门店名称|店铺|销售门店"),
    "payment": ("Payment Method|Tender|Payment Type", "支付方式|付款方式|结算方式"),
    "staff_id": (
        "Staff ID|Employee ID|Cashier ID|Sales Rep ID",
        "员工编号|工号|导购编号|收银员编号",
    ),
    "items": ("Items|Item Count|Total Quantity", "宝贝总数量|商品件数|总数量"),
    # Customers
    "customer_number": (
        "Customer ID|Customer No|Member ID|User ID|Client ID|Loyalty Number|Customer Code|Cust No",
        "会员编号|会员卡号|客户编号|会员ID|用户ID|客户编码|会员号|买家ID",
    ),
    "email": (
        "Email|Customer Email|Email Address|Billing Email|Buyer Email",
        "邮箱|电子邮箱|客户邮箱|买家邮箱",
    ),
    "phone": (
        "Phone|Mobile|Customer Phone|Phone Number|Billing Phone",
        "手机号|会员手机号|买家手机号|手机号码|联系电话",
    ),
    "account": (
        "Username|Buyer Username|Customer Username|Account|Buyer",
        "买家会员名|买家账号|买家昵称|用户名|会员账号",
    ),
    "name": ("Customer Name|Billing Name|Full Name", "客户名称|会员姓名|姓名"),
    "joined": ("Joined|Signup Date|Registered At|Created At", "注册时间|入会日期|开卡日期"),
    "level": ("Tier|Level|Customer Group", "会员等级|等级|客户分组"),
    "city": ("City|Town", "城市|所在城市"),
    "spent": ("Total Spent|Lifetime Value|Total Spend", "累计消费|累计消费金额|消费总额"),
    # Amounts of an order
    "total": (
        "Total|Order Total|Grand Total|Total Amount|Amount Paid|Order Total Amount|Total Price",
        "实付金额|买家实际支付金额|订单实付金额|实收金额|订单应付金额|支付金额",
    ),
    # Further names of the total, which would be ambiguous beside a discount or a charge.
    "only_amount": ("Amount|Order Amount|Revenue|Net Amount", "金额|订单金额|消费金额|销售额"),
    "subtotal": (
        "Subtotal|Order Subtotal|Items Subtotal|Merchandise Total",
        "商品总额|商品金额合计|买家应付货款|商品总价",
    ),
    "shipping": (
        "Shipping|Shipping Amount|Delivery Fee|Freight|Shipping Total",
        "运费|买家应付邮费|配送费|邮费",
    ),
    "tax": ("Tax|Taxes|Tax Amount|VAT|Sales Tax", "税额|税费|税金"),
    "amount_off": (
        "Discount|Discount Amount|Coupon Amount|Promo Amount|Discounts",
        "优惠金额|折扣金额|店铺优惠|优惠|减免金额",
    ),
    "fraction_off": ("Discount|Discount Rate|Disc Rate", "优惠比例|优惠率|折让率"),
    "percent_off": ("Discount Percent|Discount Pct|Percent Off", "优惠百分比|优惠比例(%)"),
    "multiplier_off": ("Discount Factor|Price Factor|Discount Multiplier", "折扣|折扣率|折率"),
    "refund": (
        "Refunded Amount|Refund Amount|Total Refunded|Amount Refunded|Refunds",
        "退款金额|已退款金额|订单已退款金额|退货金额",
    ),
    # Lines
    "line_id": ("Line ID|Order Item ID|Detail ID|ID", "子订单编号|明细编号|明细ID"),
    "line_number": ("Line No|Line Number|Line", "行号|序号"),
    "sku": (
        "SKU|Product ID|Item Code|Stock Code|Product Code|Lineitem SKU",
        "商品编码|商品ID|货号|商家编码|SKU编码",
    ),
    "product": (
        "Product|Product Name|Item Name|Description|Lineitem Name",
        "商品名称|商品标题|宝贝标题|品名|选购商品",
    ),
    "category": ("Category|Product Type|Department", "分类|商品类目|品类"),
    "quantity": (
        "Quantity|Qty|Units|Quantity Ordered|Lineitem Quantity",
        "数量|购买数量|商品数量|销售数量|件数",
    ),
    "price": (
        "Price|Unit Price|Item Price|Selling Price|Price Each|Lineitem Price",
        "单价|商品单价|售价|价格|销售单价",
    ),
    "line_amount": (
        "Amount|Line Total|Line Amount|Extended Price|Sales Amount|Item Total",
        "金额|小计|销售金额|商品金额|成交金额",
    ),
    "gross": (
        "Gross Amount|Gross Sales|Line Subtotal|Amount Before Discount",
        "折前金额|原价金额|优惠前金额|原价小计",
    ),
    "net": (
        "Net Amount|Net Sales|Line Total|Amount After Discount",
        "折后金额|商品实付金额|实收小计|成交金额",
    ),
    # A refunds file
    "refund_id": ("Refund ID|Return No|Credit Note No|RMA Number", "退款编号|售后单号|退货单号"),
    "refund_time": (
        "Refund Date|Refunded At|Created At|Date",
        "退款时间|退款完结时间|售后完成时间|退货日期",
    ),
    "refund_amount": (
        "Amount|Refund Amount|Refunded Amount|Total",
        "退款金额|买家退款金额|实退金额|金额",
    ),
    "reason": ("Reason|Refund Reason|Note", "退款原因|售后原因|备注"),
    # Decoys
    "cost": ("Cost|Cost Price|COGS|Cost Of Goods", "成本|成本价|进价"),
    "order_cost": ("Cost|Total Cost Of Goods|COGS", "成本|成本金额|总成本"),
    "points": ("Points|Points Earned|Loyalty Points", "积分|获得积分|返点积分"),
    "weight": ("Weight|Grams|Weight Grams", "重量|重量(g)|毛重"),
    "list_price": ("List Price|MSRP|Compare At Price|RRP", "吊牌价|原价|划线价|市场价"),
    "gift_wrap": ("Gift Wrap|Is Gift|Gift Wrapped", "是否礼品包装|礼品包装|是否送礼"),
    "staff_name": ("Name|Employee Name|Staff Name", "姓名|员工姓名"),
    "contact_phone": ("Phone|Mobile|Contact Number", "手机号|电话|联系电话"),
    "hired": ("Hire Date|Start Date", "入职日期|入职时间"),
    "salary": ("Salary|Monthly Pay", "工资|底薪"),
    "supplier_id": ("Supplier ID|Vendor ID|Vendor No", "供应商编号|供应商编码"),
    "supplier": ("Supplier Name|Vendor|Company", "供应商名称|供应商|公司名称"),
    "payable": ("Balance|Amount Payable|Credit Limit", "应付余额|欠款金额|信用额度"),
    "on_hand": ("On Hand|Quantity|Stock|Available", "库存数量|数量|可用库存"),
    "stock_value": ("Stock Value|Value|Total Cost", "库存金额|金额|库存成本"),
    "updated": ("Updated At|Count Date|As Of", "更新时间|盘点日期"),
    "session": ("Session ID|Visit ID", "会话ID|访问编号"),
    "viewed": ("Timestamp|Viewed At|Event Time", "访问时间|浏览时间|时间"),
    "page": ("Page|URL|Path", "页面|页面地址"),
    "seconds": ("Duration|Seconds On Page", "停留时长|停留秒数"),
}

FILE_NAMES = {
    "orders": (
        "orders|sales|orders_export|transactions|invoices|sales_orders",
        "订单|订单列表|销售单|订单报表|交易记录",
    ),
    "flat_lines": (
        "sales|orders|orders_export|sales_detail|transactions|receipts",
        "销售明细|订单明细|销售流水|订单|零售明细",
    ),
    "lines": (
        "order_items|order_lines|line_items|order_details",
        "订单明细|订单商品|商品明细|宝贝报表",
    ),
    "refunds": ("refunds|returns|credit_notes|order_refunds", "退款|退款单|售后单|退货记录"),
    "members": ("customers|members|users|clients", "会员|客户|会员列表|客户资料"),
    "products": ("products|items|catalog", "商品|商品资料|商品列表"),
    "staff": ("staff|employees", "员工|导购"),
    "suppliers": ("suppliers|vendors", "供应商|供货商"),
    "stock": ("stock|inventory", "库存|库存盘点"),
    "page_views": ("page_views|web_traffic", "浏览记录|访问日志"),
}
