// SPDX-License-Identifier: Apache-2.0

// GORM against leat-sql. Usage: gorm PORT
package main

import (
	"errors"
	"fmt"
	"os"
	"reflect"

	"gorm.io/driver/mysql"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
)

type firstCustomer struct {
	gorm.Model
	Name string `gorm:"size:40;uniqueIndex:by_name"`
}

func (firstCustomer) TableName() string { return "customers" }

type customer struct {
	gorm.Model
	Name   string  `gorm:"size:80;uniqueIndex:by_name"`
	Level  int     `gorm:"default:3;check:level > 0"`
	Orders []order `gorm:"constraint:OnDelete:CASCADE"`
}

type order struct {
	ID         uint
	CustomerID uint
	Token      uint64
	Total      string `gorm:"type:decimal(20,2)"`
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func equal(actual, expected interface{}) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("got %v, expected %v", actual, expected))
	}
}

func migrate(db *gorm.DB) {
	must(db.AutoMigrate(&firstCustomer{}))
	must(db.Create(&firstCustomer{Name: "Ann"}).Error)
	must(db.AutoMigrate(&customer{}, &order{}))

	// A schema that is read correctly needs no further change.
	must(db.Callback().Raw().Before("gorm:raw").Register("refuse", func(change *gorm.DB) {
		panic("the third migration runs " + change.Statement.SQL.String())
	}))
	must(db.AutoMigrate(&customer{}, &order{}))
	must(db.Callback().Raw().Remove("refuse"))

	migrator := db.Migrator()
	equal(migrator.HasIndex(&customer{}, "by_name") && migrator.HasConstraint(&customer{}, "Orders"), true)
	columns, err := migrator.ColumnTypes(&customer{})
	must(err)
	length, _ := columns[4].Length()
	equal([]interface{}{columns[4].Name(), length}, []interface{}{"name", int64(80)})
}

func main() {
	db, err := gorm.Open(mysql.Open("root@tcp(127.0.0.1:"+os.Args[1]+")/db?parseTime=true"),
		&gorm.Config{TranslateError: true})
	must(err)
	migrate(db)

	bo := customer{Name: "Bo", Orders: []order{{Token: 1<<64 - 1, Total: "123456789012345678.01"}}}
	must(db.Create(&bo).Error)
	equal(errors.Is(db.Create(&customer{Name: "BO"}).Error, gorm.ErrDuplicatedKey), true)
	must(db.Transaction(func(tx *gorm.DB) error {
		var found customer
		must(tx.Clauses(clause.Locking{Strength: "UPDATE"}).First(&found, "name = ?", "ann").Error)
		equal(found.Level, 3)
		return tx.Model(&order{}).Where("token > ?", uint64(1<<63)).Update("total", gorm.Expr("total * ?", 2)).Error
	}))
	must(db.Delete(&customer{}, 1).Error)
	var all []customer
	must(db.Preload("Orders").Find(&all).Error)
	equal(len(all), 1)
	equal(all[0].Orders, []order{{1, bo.ID, 1<<64 - 1, "246913578024691356.02"}})
	must(db.Migrator().DropTable(&order{}, &customer{}))
	fmt.Println("done")
}
